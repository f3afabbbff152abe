import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { describeContent, describeThrown, describeValue } from '../describe-value.js';
import { ByteReader, ByteWriter, compareBytes, decodeUtf8, encodeUtf8 } from '../encoding/bytes.js';
import { InvalidArgumentError } from '../errors.js';
import { parseNodeId } from '../ids.js';
import { ManualClock } from '../memory/scheduling.js';
import { Random } from '../random.js';
import {
  isBytes,
  parseArray,
  parseBytes,
  parseFunction,
  parseFunctions,
  parseInteger,
  parseKnown,
  parseNumber,
  parseObject,
  parseTimeout,
} from './arguments.js';
import { CallbackGuard } from './callback-guard.js';
import { timerDelayMs, timerDelayMsMax } from './timer-delay.js';

/** A revoked proxy: every access to it throws. */
const { proxy: revoked, revoke } = Proxy.revocable({}, {});
revoke();

const notBytes: readonly unknown[] = [
  undefined,
  null,
  true,
  3,
  Number.NaN,
  5n,
  'abc',
  Symbol('odd'),
  [1, 2],
  {},
  { length: 2 },
  Object.create(null),
  Object.create(Uint16Array.prototype),
  () => 1,
  new ArrayBuffer(2),
  new DataView(new ArrayBuffer(2)),
  new Uint16Array(2),
  new Uint8ClampedArray(2),
];

describe('bytes', () => {
  const foreign: Uint8Array = runInNewContext('Uint8Array.of(1, 2, 3)');

  it('accepts Uint8Arrays of every realm and rejects all other values', () => {
    for (const bytes of [new Uint8Array(2), Buffer.of(1), foreign]) {
      expect(isBytes(bytes)).toBe(true);
      expect(parseBytes(bytes, 'payload')).toBe(bytes);
    }
    for (const value of [...notBytes, revoked, Object.create(Uint8Array.prototype)]) {
      expect(isBytes(value)).toBe(false);
      expect(() => parseBytes(value, 'payload')).toThrow(InvalidArgumentError);
    }
    expect(() => parseBytes('abc', 'payload')).toThrow('payload is "abc": it must be a Uint8Array');
    expect(() => parseBytes(new ArrayBuffer(2), 'payload')).toThrow('payload is an ArrayBuffer');
  });

  it('accepts bytes of another realm when writing, reading and comparing', () => {
    const writer = new ByteWriter();
    writer.bytes(foreign);
    const reader = new ByteReader(writer.take());
    expect([...reader.bytes()]).toEqual([1, 2, 3]);
    expect(new ByteReader(foreign).u8()).toBe(1);
    expect(compareBytes(foreign, Uint8Array.of(1, 2, 3))).toBe(0);
    expect(decodeUtf8(runInNewContext('Uint8Array.of(97, 98)'))).toBe('ab');
  });

  it('throws for values that are not bytes, and writes nothing', () => {
    const writer = new ByteWriter();
    for (const value of notBytes) {
      for (const call of [
        () => Reflect.apply(writer.bytes, writer, [value]),
        () => Reflect.apply(writer.raw, writer, [value]),
        () => Reflect.construct(ByteReader, [value]),
        () => Reflect.apply(compareBytes, undefined, [value, foreign]),
        () => Reflect.apply(compareBytes, undefined, [foreign, value]),
        () => Reflect.apply(decodeUtf8, undefined, [value]),
      ])
        expect(call).toThrow(InvalidArgumentError);
    }
    expect(writer.length).toBe(0);
  });
});

describe('texts', () => {
  it('throws for values that are not strings', () => {
    const writer = new ByteWriter();
    for (const value of notBytes.filter((each) => typeof each !== 'string')) {
      expect(() => Reflect.apply(encodeUtf8, undefined, [value])).toThrow(InvalidArgumentError);
      expect(() => Reflect.apply(writer.string, writer, [value])).toThrow(InvalidArgumentError);
    }
    expect(writer.length).toBe(0);
  });
});

describe('errors', () => {
  it('describes any value and any thrown value', () => {
    for (const value of [...notBytes, revoked]) {
      for (const words of [describeValue(value), describeContent(value), describeThrown(value)])
        expect(words).toMatch(/^[^\n]+$/);
      expect(() => parseNodeId(value === 'abc' ? '' : value)).toThrow(InvalidArgumentError);
      expect(() => parseInteger(value === 3 ? -1 : value, 'x', 0)).toThrow(InvalidArgumentError);
    }
    expect(describeValue('x'.repeat(1000)).length).toBeLessThan(200);
    expect(describeThrown(new Error('why'))).toBe('why');
    expect(() => parseInteger('5', 'portMax', 0, 9)).toThrow(
      'portMax is "5": it must be an integer from 0 to 9',
    );
  });

  it('name the option and the missing function', () => {
    expect(() => parseFunctions({ now: 1 }, 'clock', ['now'])).toThrow(
      'clock.now is 1: it must be a function',
    );
    expect(() => parseFunction(undefined, 'handler')).toThrow('handler is undefined: it must be a function');
    expect(() => parseObject(null, 'options')).toThrow('options is null: it must be an object');
    expect(() => parseArray({}, 'peers')).toThrow('peers is an object: it must be an array');
  });
});

describe('a seed', () => {
  it('accepts integers and strings only, because other values would all give the same seed', () => {
    for (const seed of [undefined, null, {}, [], 5n, Number.NaN, -1, 0.5])
      expect(() => Reflect.construct(Random, [seed])).toThrow(InvalidArgumentError);
  });
});

describe('timer delays', () => {
  it('are limited to the range that platforms support', () => {
    const delays = [5, 0.5, -1, Number.NEGATIVE_INFINITY, 2 ** 31, Number.POSITIVE_INFINITY];
    expect(delays.map(timerDelayMs)).toEqual([5, 0.5, 0, 0, timerDelayMsMax, timerDelayMsMax]);
    expect(() => timerDelayMs(Number.NaN)).toThrow(InvalidArgumentError);
    expect(() => Reflect.apply(timerDelayMs, undefined, ['5'])).toThrow(InvalidArgumentError);
    expect(() => new ManualClock().after(Number.NaN, () => {})).toThrow(InvalidArgumentError);
  });
});

it('parseNumber accepts only finite numbers within the range, both ends included', () => {
  expect([0, 0.5, 1].map((share) => parseNumber(share, 'share', 0, 1))).toEqual([0, 0.5, 1]);
  expect(() => parseNumber(2, 'share', 0, 1)).toThrow('share is 2: it must be a number from 0 to 1');
  for (const value of [-1, Number.NaN, Number.POSITIVE_INFINITY, '5', null])
    expect(() => parseNumber(value, 'rate', 0)).toThrow('it must be a number, 0 or greater');
});

describe('CallbackGuard', () => {
  it('reports exceptions and rejections of callbacks and continues', async () => {
    const failures: string[] = [];
    const guard = new CallbackGuard(({ callback, reason }) => {
      failures.push(`${callback}: ${reason}`);
      // Errors of the report callback itself must not affect the caller.
      return failures.length % 2 === 0 ? Promise.reject(new Error('again')) : Reflect.ownKeys(revoked);
    });
    expect(guard.run('answers', () => 5)).toBe(5);
    const throws = (): never => {
      throw new Error('sync');
    };
    expect(guard.run('throws', throws)).toBeUndefined();
    void guard.run('rejects', () => Promise.reject(new Error('async')));
    guard.run('odd', () => revoked);
    await new Promise((resolve) => setImmediate(resolve));
    expect(failures).toEqual(['throws: sync', expect.stringMatching(/^odd: /), 'rejects: async']);
  });
});

describe('an unknown option', () => {
  const names = ['id', 'token', 'tls', 'heartbeatMs', 'clusterId'];

  it.each([
    ['tokn', 'token'],
    ['TLS', 'tls'],
    ['heartbeat', 'heartbeatMs'],
    ['authToken', 'token'],
    ['cluster_id', 'clusterId'],
  ])('%s is refused with the nearest known name, %s', (name, nearest) => {
    expect(() => parseKnown({ [name]: 1 }, 'options', names)).toThrow(
      `"${name}" in options is not known: did you mean ${nearest}?`,
    );
  });

  it('is refused with all known names if none is near', () => {
    expect(() => parseKnown({ password: 1 }, 'options', names)).toThrow(
      `is not known: use ${names.join(', ')}`,
    );
  });
});

it('advises new Uint8Array(buffer) only for an ArrayBuffer', () => {
  expect(() => parseBytes(runInNewContext('new ArrayBuffer(1)'), 'data')).toThrow('new Uint8Array(buffer)');
  expect(() => parseBytes({}, 'data')).toThrow(/must be a Uint8Array$/);
});

it('a timeout is rounded up, and must fit a timer', () => {
  expect([0.1, 2000.5, timerDelayMsMax].map((ms) => parseTimeout(ms, 'timeoutMs'))).toEqual([
    1,
    2001,
    timerDelayMsMax,
  ]);
  for (const wrong of [0, -1, Number.NaN, timerDelayMsMax + 0.5, '1'])
    expect(() => parseTimeout(wrong, 'timeoutMs')).toThrow(InvalidArgumentError);
});

it.each([
  ['Uint8Array', new Uint8Array(1)],
  ['Buffer', Buffer.alloc(1)],
])('refuses a %s that was transferred, but not an empty one', (_, bytes) => {
  expect(parseBytes(bytes.subarray(1), 'data')).toHaveLength(0);
  structuredClone(bytes, { transfer: [bytes.buffer] });
  expect(() => parseBytes(bytes, 'data')).toThrow('data has a detached buffer');
  expect(parseBytes(new Uint8Array(0), 'data')).toHaveLength(0);
});
