/**
 * Runs the examples of the guide "Testing your state machine" against the built packages. The guide includes
 * their output; update it with `vitest -u` after a change of the engine or the simulator.
 */
import { expect, it } from 'vitest';
import { runProgram } from './run-program.js';

const example = (name: string) => new URL(`../examples/${name}`, import.meta.url);

it('a correct bank violates no rule in twenty runs', async () => {
  const { code, output } = await runProgram(example('test-bank.js'));
  expect(code).toBe(0);
  expect(output).toContain('20 runs: every rule held');
  await expect(output).toMatchFileSnapshot('../examples/test-bank.txt');
});

it('a bank with an incomplete snapshot is found, and its script is reduced and repeated', async () => {
  const { code, output } = await runProgram(example('test-forgetful-bank.js'));
  expect(code).toBe(0);
  expect(output).toMatch(/violates a rule after [\s\S]*\n {2}equal states: /);
  expect(output).toMatch(/\nagain: seed \d+ violates a rule/);
  await expect(output).toMatchFileSnapshot('../examples/test-forgetful-bank.txt');
});
