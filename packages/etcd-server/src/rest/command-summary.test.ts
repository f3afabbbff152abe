import { expect, it } from 'vitest';
import {
  encodeCheckpointLeases,
  encodeCompact,
  encodeDeleteRange,
  encodePut,
  encodeRevokeLease,
} from '../../test/kv/support/encoders.js';
import { encodeTransaction } from '../kv/index.js';
import { describeCommand } from './command-summary.js';

const compare = { key: 'a', target: 'modRevision', result: 'equal', value: 2 } as const;
const put = { type: 'put', key: 'a', value: '1' } as const;
const read = { type: 'range', key: 'b' } as const;

it.each([
  ['put "color" = "green"', encodePut({ key: 'color', value: 'green' })],
  ['delete base64 /w==', encodeDeleteRange({ key: Uint8Array.of(0xff) })],
  [
    'put "color" = "blue" if 1 condition is true',
    encodeTransaction({
      compares: [{ key: 'color', target: 'modRevision', result: 'equal', value: 2 }],
      success: [{ type: 'put', key: 'color', value: 'blue' }],
    }),
  ],
  [
    'put "a" = "1" and 1 other operation if 2 conditions are true',
    encodeTransaction({ compares: [compare, compare], success: [read, put], failure: [read, read] }),
  ],
  [
    'do nothing if 1 condition is true, otherwise put "a" = "1"',
    encodeTransaction({ compares: [compare], failure: [put] }),
  ],
  [
    'do nothing if 1 condition is true, otherwise nested transaction',
    encodeTransaction({ compares: [compare], failure: [{ type: 'transaction', success: [put] }] }),
  ],
  ['save the remaining time of 1 lease', encodeCheckpointLeases([{ id: 9n, index: 1, usedMs: 2 }])],
  ['compact at revision 2', encodeCompact(2)],
  ['revoke lease 9', encodeRevokeLease(9n)],
  [`put "k" = "${'v'.repeat(40)}…"`, encodePut({ key: 'k', value: 'v'.repeat(100_000) })],
  [`put "k" = "${'x'.repeat(39)}…"`, encodePut({ key: 'k', value: `${'x'.repeat(39)}😀 tail` })],
  ['an invalid command of 2 bytes', Uint8Array.of(250, 1)],
])('summarizes a command as %s', (summary, command) => {
  expect(describeCommand(command)).toBe(summary);
});

it('shortens no text and no binary value on request', () => {
  const [key, value] = ['k'.repeat(500), Buffer.alloc(500, 0xff)];
  expect(describeCommand(encodePut({ key, value }), true)).toBe(
    `put "${key}" = base64 ${value.toString('base64')}`,
  );
});
