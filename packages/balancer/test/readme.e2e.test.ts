/** Runs each example of the manual, and compares its output with its `// prints:` comments. */
import { readFileSync } from 'node:fs';
import { cleanUp, requireProgram, reservePorts, Subprocess } from '@synod/testing/internal/processes';
import { afterAll, expect, it } from 'vitest';
import { startServers } from './servers.js';

const text = ['manual', 'fetch', 'proxy', 'health']
  .map((page) => readFileSync(new URL(`../../../docs/guide/balancer-${page}.md`, import.meta.url), 'utf8'))
  .join('');
const examples = [...text.matchAll(/^```js\n([\s\S]*?)^```/gm)].map(([, code = '']) => code);

afterAll(cleanUp);

async function outputOf(example: string): Promise<string> {
  const servers = await startServers(3);
  const firstPort = await reservePorts(3);
  const input = example
    .replace(/\b810(\d)\b/g, (_port, number) => String(firstPort + Number(number) - 1))
    .replace(/http:\/\/10\.0\.0\.(\d):8080/g, (_url, number) => servers[Number(number) - 1]?.url ?? '');
  const cwd = new URL('..', import.meta.url);
  const output = await new Subprocess([process.execPath, '--input-type=module'], { input, cwd }).result();
  for (const server of servers) await server.stop();
  return output;
}

it.each([...examples.entries()])('example %i prints what it says', async (_, example) => {
  expect(await outputOf(example)).toBe(
    [...example.matchAll(/\/\/ prints: (.*\n)/g)].map(([, line]) => line).join(''),
  );
});

it('Prometheus can read the metrics of the recipe', async (context) => {
  requireProgram(context, 'promtool', 'prometheus');
  const recipe = examples.find((example) => example.includes('function metrics')) ?? '';
  const input = await outputOf(recipe.replace(/^console\.log.*/m, 'console.log(metrics(client.balancer));'));
  const { stderr } = await new Subprocess(['promtool', 'check', 'metrics'], { input }).ended;
  // Help texts are optional, and the recipe leaves them out.
  const names = ['effective_weight', 'in_flight', 'latency_seconds', 'requests_total'];
  expect(stderr.trim().split('\n')).toEqual(names.map((name) => `balancer_${name} no help text`));
});
