/** What the failure of a node does to the process of its application. */
import { readdir, readFile, rm } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import {
  cleanUp,
  eventually,
  reservePorts,
  Subprocess,
  temporaryDirectory,
} from '@synod/testing/internal/processes';
import { afterAll, describe, expect, it } from 'vitest';
import { embed } from '../src/index.js';

afterAll(cleanUp);
const program = fileURLToPath(new URL('support/failing-node.mjs', import.meta.url));

describe.concurrent.each(['embed', 'open', 'openSystemNode'])('a node of %s', (product) => {
  it.each([
    ['unhandled', /EIO.*restart the node once the disk works again/],
    ['wiped', /the disk of n3 was replaced or wiped.*join: 'ws:\/\/127.0.0.1:\d+'/],
  ])('ends the process with reason and advice: %s', async (scenario, advice) => {
    // Without warnings, only the unhandled rejection is printed.
    const { code, stdout, stderr } = await run(product, scenario, '--no-warnings');
    expect(stderr).toMatch(advice);
    expect({ code, stdout }).toEqual({ code: 1, stdout: '' });
  });

  it.each(['handled', 'closing', 'closingIdle', 'closingSlowly'])(
    'warns, and lets the process live: %s',
    async (scenario) => {
      expect(await run(product, scenario)).toMatchObject({
        code: 0,
        stdout: 'lives\n',
        stderr: expect.stringMatching(/SynodWarning: n1 has stopped: .*EIO/),
      });
    },
  );

  it.each(['starting', 'removed'])('leaves no unhandled rejection: %s', async (scenario) => {
    expect(await run(product, scenario)).toMatchObject({ code: 0, stdout: 'lives\n' });
  });
});

it.concurrent.each(['embed', 'open'])('the recording of %s reaches the failure', async (product) => {
  const { code, directory } = await run(product, 'recorded');
  const folder = `${directory}/recording`;
  const files = await Promise.all((await readdir(folder)).map((name) => readFile(`${folder}/${name}`)));
  expect(code).toBe(1);
  expect(files.join()).toContain('identity was deleted');
});

it.concurrent('a diverged node warns, and lets the process live', async () => {
  expect(await run('openSystemNode', 'diverged')).toMatchObject({
    code: 0,
    stdout: 'lives\n',
    stderr: expect.stringMatching(/SynodWarning: the state of n3 .*Keep the node running .* it still votes/),
  });
});

it.concurrent('a node tells its peers why it has failed, before its process ends', async () => {
  const directory = await temporaryDirectory('failure');
  const port = await reservePorts(2);
  const peers = { n1: `ws://127.0.0.1:${port}`, n2: `ws://127.0.0.1:${port + 1}` };
  await using survivor = await embed({ id: 'n1', peers, directory: `${directory}/n1` });
  const code = `
    import { embed } from 'synod';
    const { client } = await embed(${JSON.stringify({ id: 'n2', peers, directory: `${directory}/n2` })});
    await client.keys('').put('a', 1, { timeoutMs: 60_000 });
    console.log('works');`;
  const command = [process.execPath, '--input-type=module', '-e', code];
  const failing = new Subprocess(command, { cwd: import.meta.dirname });
  await failing.printed('works');
  await rm(`${directory}/n2/identity`);
  expect(await failing.ended).toMatchObject({ code: 1 });
  await eventually(async () => {
    const { summary } = await survivor.explain();
    expect(summary).toMatch(/it failed.*identity was deleted/);
  });
});

async function run(product: string, scenario: string, ...flags: string[]) {
  const directory = await temporaryDirectory('failure');
  const port = String(await reservePorts(3));
  const command = [process.execPath, ...flags, program, directory, product, scenario, port];
  return { directory, ...(await new Subprocess(command).ended) };
}
