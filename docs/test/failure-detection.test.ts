/** Runs the UDP example of the guide "Failure detection". */
import { expect, it } from 'vitest';
import { runProgram } from './run-program.js';

it('five members over UDP find the one that crashed, and the one that left', async () => {
  const { code, output } = await runProgram(new URL('../examples/udp-members.js', import.meta.url));
  expect(code).toBe(0);
  for (const id of ['n2', 'n3', 'n4', 'n5']) expect(output).toContain(`n1 hears: joined ${id}\n`);
  expect(output).toContain('n1 hears: left n4\n');
  expect(output).toContain('n1 hears: died n5\n');
  expect(output).not.toContain('died n4');
  expect(output).toContain('here in the end: n1 n2 n3\n');
});
