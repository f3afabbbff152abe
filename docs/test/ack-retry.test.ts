/** Runs the examples of the guide "Reliable delivery" as they are. */
import { expect, it } from 'vitest';
import { runProgram } from './run-program.js';

const example = (name: string) => new URL(`../examples/${name}`, import.meta.url);

it('the example over UDP delivers all blocks despite 20 % loss', async () => {
  const { code, output } = await runProgram(example('delivery-udp.js'));
  expect(code).toBe(0);
  expect(output).toBe('500 blocks, each once and in order: true\nsome were sent again: true\n');
});

it('the example over WebSocket survives three broken connections', async () => {
  const { code, output } = await runProgram(example('delivery-websocket.js'));
  expect(code).toBe(0);
  expect(output).toMatch(/^300 messages over [4-9] connections, each once and in order: true\n$/);
});
