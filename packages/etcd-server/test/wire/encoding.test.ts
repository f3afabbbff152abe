/** The encodings of all messages, compared with the message classes of protobuf.js. */
import { deepStrictEqual } from 'node:assert';
import type { MessageTypeDefinition } from '@grpc/proto-loader';
import {
  decode,
  encode,
  encodedSize,
  encodeFrame,
  files,
  type Message,
  MessageFactory,
  type MessageType,
  messageType,
  setField,
} from '@synod/etcd-client/internal/wire';
import { finishSteps } from '@synod/node/internal/tasks';
import { expect, test } from 'vitest';
import { decodeJsonInSteps, encodeJson, JsonScanner } from '../../src/wire/json.js';
import { encodeFrameInSteps, encodeJsonInSteps, Pieces } from '../../src/wire/large-messages.js';
import { definitions } from './stub-server.js';

const decodeJson = (...input: Parameters<typeof decodeJsonInSteps>) =>
  finishSteps(decodeJsonInSteps(...input));

const samples = {
  bytes: [Buffer.alloc(0), Buffer.alloc(130, 255)],
  string: ['', '"☺\n'],
  bool: [false, true],
  enum: [0, 1],
  int32: [0, -1, 2 ** 31 - 1],
  uint32: [0, 2 ** 32 - 1],
  int64: [0, -1, Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER],
  uint64: [0, 2 ** 32],
  bigint64: [0n, -(2n ** 63n), 2n ** 63n - 1n],
  biguint64: [0n, 2n ** 64n - 1n],
  message: [],
};

function sample(type: MessageType, round: number, depth = 0): Message {
  const message = new MessageFactory().create(type, 0);
  for (const field of depth < 4 ? type.fields : []) {
    if (field.oneof !== undefined && field.number % 5 !== round) continue;
    const values = samples[field.kind];
    setField(
      type,
      message,
      field,
      field.message ? sample(field.message, round, depth + 1) : values[round % values.length],
    );
  }
  return message;
}

function whole(type: MessageType, message: object): string[] {
  return [encodeFrame(type, message), Buffer.from(encodeJson(type, message))].map((bytes) =>
    bytes.toString('latin1'),
  );
}

function inPieces(type: MessageType, message: object) {
  const lists = [encodeFrameInSteps, encodeJsonInSteps].map((encodeInSteps) => {
    const pieces = new Pieces();
    finishSteps(encodeInSteps(type, message, pieces));
    return pieces.list as Buffer[];
  });
  const longest = Math.max(...lists.flat().map(({ length }) => length));
  return { longest, joined: lists.map((list) => Buffer.concat(list).toString('latin1')) };
}

test('a large nested message has the same encoding in small pieces', () => {
  const kvs = Array.from({ length: 2500 }, (_, at) => ({ key: Buffer.from(`key${at}`), modRevision: at }));
  const responses = [{ responsePut: {} }, { responseRange: { kvs, count: 7 } }, { responsePut: {} }];
  const type = messageType('TxnResponse');
  const message = { succeeded: true, responses: [{ responseTxn: { responses } }] };
  const { longest, joined } = inPieces(type, message);
  expect(joined).toEqual(whole(type, message));
  expect(longest).toBeLessThan(30_000);
});

test('a request whose fields repeat without end is refused', () => {
  expect(() => decode('PutRequest', Buffer.from('\x20\x01'.repeat(250_000)))).toThrow('too many operations');
  expect(() => new JsonScanner().objectLength(Buffer.from(`{"a":${'['.repeat(250_000)}`))).toThrow(
    'too many operations',
  );
});

test('every message survives both encodings and another implementation', () => {
  for (const type of files.flatMap((file) => Object.keys(file.messages)).map(messageType)) {
    const other = definitions[type.fullName.slice(1)] as MessageTypeDefinition<object, object>;
    for (let round = 0; round < 5; round++) {
      const message = sample(type, round);
      const bytes = encode(type.name, message);
      expect(encodedSize(type.name, message)).toBe(bytes.length);
      deepStrictEqual(decode(type.name, other.serialize(other.deserialize(bytes))), message);
      deepStrictEqual(decodeJson(type, encodeJson(type, message).toString()), message);
      expect(inPieces(type, message).joined).toEqual(whole(type, message));
    }
  }
});

test('integers saturate, the last member of a oneof counts, and a field cannot leave its message', () => {
  const hex = (text: string) => Buffer.from(text, 'hex');
  expect(decode('HashKVRequest', hex('08ffffffffffffffff7f')).revision).toBe(Number.MAX_SAFE_INTEGER);
  expect(decode('WatchRequest', hex('0a001a00'))).toEqual({ progressRequest: {} });
  expect(() => decode('WatchRequest', hex('0a020a021a00'))).toThrow();
});

test('base64 may have line breaks, and needs no padding', () => {
  const keyOf = (key: string) => String(decodeJson(messageType('RangeRequest'), JSON.stringify({ key })).key);
  expect(['YWJj\r\nZA==\n', 'YWJjZA=\n=', 'YW\nJjZA'].map(keyOf)).toEqual(['abcd', 'abcd', 'abcd']);
  for (const key of ['YWJj\nZ', 'YWJjZA=\n', 'YWJj\tZA', 'YQ==YQ=='])
    expect(() => keyOf(key)).toThrow('illegal base64');
});
