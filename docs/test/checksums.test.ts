/**
 * Checks the tables of undetected errors in the guide "Checksums". `vitest -u` updates them.
 */
import { expect, it } from 'vitest';
import { runProgram } from './run-program.js';

it('the tables of undetected errors match the output of the command', async () => {
  const program = new URL('../../apps/lab/dist/main.js', import.meta.url);
  const { code, output } = await runProgram(program, ['checksums', '--only', 'detection']);
  expect(code).toBe(0);
  await expect(output).toMatchFileSnapshot('../generated/checksum-detection.md');
});
