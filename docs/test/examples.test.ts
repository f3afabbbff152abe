/**
 * Runs the examples of the guides "Reliable delivery" and "Testing your state machine" against the built packages. The
 * latter includes their output; update it with `vitest -u` after a change of the engine or the simulator.
 */
import { fileURLToPath } from 'node:url';
import { cleanUp, runCommand } from '@synod/testing/processes';
import { afterEach, expect, it } from 'vitest';

afterEach(cleanUp);

function runExample(name: string): Promise<string> {
  return runCommand(process.execPath, fileURLToPath(new URL(`../examples/${name}`, import.meta.url)));
}

it('the example over UDP delivers all blocks despite 20 % loss', async () => {
  const output = await runExample('delivery-udp.js');
  expect(output).toBe('500 blocks, each once and in order: true\nsome were sent again: true\n');
});

it('the example over WebSocket survives three broken connections', async () => {
  const output = await runExample('delivery-websocket.js');
  expect(output).toMatch(/^300 messages over [4-9] connections, each once and in order: true\n$/);
});

it('a correct bank violates no rule in twenty runs', async () => {
  const output = await runExample('test-bank.js');
  expect(output).toContain('20 runs: every rule held');
  await expect(output).toMatchFileSnapshot('../examples/test-bank.txt');
});

it('a bank with an incomplete snapshot is found, and its script is reduced and repeated', async () => {
  const output = await runExample('test-forgetful-bank.js');
  expect(output).toMatch(/violates a rule after [\s\S]*\n {2}equal states: /);
  expect(output).toMatch(/\nagain: seed \d+ violates a rule/);
  await expect(output).toMatchFileSnapshot('../examples/test-forgetful-bank.txt');
});
