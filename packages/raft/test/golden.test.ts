import { ByteReader, ByteWriter } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { raftMessageCodec } from '../src/index.js';
import { messagesOfVersion1 } from './golden/messages-of-version-1.js';

describe('rolling upgrade: nodes of the first release and of this one in one cluster', () => {
  for (const [position, [message, bytes]] of messagesOfVersion1.entries()) {
    const name = `${message.type} (${position + 1})`;

    it(`reads its ${name}`, () => {
      const reader = new ByteReader(Uint8Array.from(Buffer.from(bytes, 'hex')));
      expect(raftMessageCodec.decode(reader, message.from, message.to)).toEqual(message);
      reader.end();
    });

    it(`writes ${name} in the same format`, () => {
      const writer = new ByteWriter();
      raftMessageCodec.encode(message, writer);
      expect(Buffer.from(writer.take()).toString('hex')).toBe(bytes);
    });
  }

  it('skips the fields of a later release, whether they are bytes or numbers', () => {
    const appendAccepted = [0x84, 1, 7];
    // Read as fields, these bytes would set the session to 9.
    const unknownBytes = [21, 2, 2, 9];
    const unknownNumber = [22, 3];
    const session = [2, 5];
    const fields = [...unknownNumber, ...session, ...unknownBytes];
    const reader = new ByteReader(Uint8Array.of(...appendAccepted, fields.length, ...fields));
    expect(raftMessageCodec.decode(reader, 'n1', 'n2')).toEqual({
      type: 'appendAccepted',
      from: 'n1',
      to: 'n2',
      term: 1,
      matchIndex: 7,
      session: 5,
    });
    reader.end();
  });
});
