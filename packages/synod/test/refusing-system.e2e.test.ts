/** A node never ends an application that handles `failed`, whatever the operating system refuses. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { cleanUp, reservePorts, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, expect, it } from 'vitest';

afterAll(cleanUp);
const program = fileURLToPath(new URL('support/refusing-system.mjs', import.meta.url));

it("a node works under Node's permission model, or refuses to start if that forbids syncs", async () => {
  const directory = await temporaryDirectory('permitted');
  const root = fileURLToPath(new URL('../../..', import.meta.url));
  const files = [
    `--allow-fs-read=${root}*`,
    `--allow-fs-read=${directory}/*`,
    `--allow-fs-write=${directory}/*`,
  ];
  const node = [process.execPath, '--no-warnings', '--permission', '--allow-net', ...files];
  // Node.js forbids every sync under the model. A node cannot make its log durable then, and must not start.
  const result = new Subprocess([...node, program, directory, 'running', 'memoryUsage']).result();
  await expect(result).rejects.toThrow(/SynodError: .*fsync API is disabled.*without --permission/);
});

it.concurrent.each([
  ['measurements', '^(process|os)|readFileSync|readdirSync|openSync|statfs|utimes', /works/],
  ['calls on paths', '^promises', /works|stopped/],
  ['calls of the log', '^thread', /stopped/],
  ['all calls', '.', /stopped/],
])('the application survives when %s fail', async (_, pattern, outcome) => {
  const command = await commandOf('running', pattern);
  expect(await new Subprocess(command).result()).toMatch(outcome);
});

it.concurrent('nodes recover and close after each step of a connection was refused', async () => {
  await new Subprocess(await commandOf('sockets', String(await reservePorts(8)))).result();
});

it.concurrent('a start that fails at any call has a typed error, and leaves no file open', async () => {
  await new Subprocess(await commandOf('opening', 'machine')).result();
});

it.concurrent.each(['store', 'machine'])(
  'the code of a %s loads after a lack of descriptors',
  async (product) => {
    await new Subprocess(await commandOf('descriptors', product), { descriptorsMax: 256 }).result();
  },
);

it.concurrent('logs and warnings to a closed output do not end the application', async ({
  onTestFinished,
}) => {
  const child = spawn(process.execPath, [program, await temporaryDirectory('output'), 'output']);
  onTestFinished(() => void child.kill());
  for (const stream of [child.stdout, child.stderr, child.stdin]) stream.destroy();
  expect(await once(child, 'exit')).toEqual([0, null]);
});

it.concurrent('a node works with frozen intrinsics, and when the working directory is deleted or changed', async () => {
  await new Subprocess(await commandOf('moved'), { env: { NODE_OPTIONS: '--frozen-intrinsics' } }).result();
});

async function commandOf(scenario: string, argument = ''): Promise<string[]> {
  return [
    process.execPath,
    '--no-warnings',
    program,
    await temporaryDirectory('refused'),
    scenario,
    argument,
  ];
}
