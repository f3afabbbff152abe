/** A node never ends the application, whatever the operating system refuses. */
import { fileURLToPath } from 'node:url';
import { cleanUp, Subprocess, temporaryDirectory } from '@synod/testing/processes';
import { afterAll, expect, it } from 'vitest';

afterAll(cleanUp);
const program = fileURLToPath(new URL('support/refusing-system.mjs', import.meta.url));

it("a node works under Node's permission model", async () => {
  const directory = await temporaryDirectory('permitted');
  const root = fileURLToPath(new URL('../../..', import.meta.url));
  const flag = process.allowedNodeEnvironmentFlags.has('--permission')
    ? '--permission'
    : '--experimental-permission';
  const network = process.allowedNodeEnvironmentFlags.has('--allow-net') ? ['--allow-net'] : [];
  const files = [
    `--allow-fs-read=${root}*`,
    `--allow-fs-read=${directory}/*`,
    `--allow-fs-write=${directory}/*`,
  ];
  const command = [
    process.execPath,
    '--no-warnings',
    flag,
    ...network,
    ...files,
    program,
    directory,
    'memoryUsage',
  ];
  expect(await new Subprocess(command).result()).toContain('works');
});

it.concurrent.each([
  ['measurements', '^(process|os)|readFileSync|readdirSync|openSync|statfs|utimes', /works/],
  ['calls on paths', '^promises', /works|stopped/],
  ['all calls', '.', /stopped/],
])('the application survives when %s fail', async (_, pattern, outcome) => {
  const command = [process.execPath, '--no-warnings', program, await temporaryDirectory('refused'), pattern];
  expect(await new Subprocess(command).result()).toMatch(outcome);
});
