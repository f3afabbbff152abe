import { expect, it } from 'vitest';
import {
  encodeCompact,
  encodeDeleteRange,
  encodePut,
  encodeRevokeLease,
} from '../../test/kv/support/encoders.js';
import { encodeTransaction } from '../kv/index.js';
import { describeCommand } from './command-summary.js';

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
  ['compact at revision 2', encodeCompact(2)],
  ['revoke lease 9', encodeRevokeLease(9n)],
  [`put "k" = "${'v'.repeat(40)}…"`, encodePut({ key: 'k', value: 'v'.repeat(100_000) })],
  ['an invalid command of 2 bytes', Uint8Array.of(250, 1)],
])('summarizes a command as %s', (summary, command) => {
  expect(describeCommand(command)).toBe(summary);
});
