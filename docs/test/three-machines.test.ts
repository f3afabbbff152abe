/** The guide "From a laptop to three machines", on real processes. Only its addresses are changed, to those of loopback. */
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { cleanUp, reserveAddress, Subprocess, waitFor } from '@synod/testing/internal/processes';
import { afterEach, beforeEach, expect, it } from 'vitest';

const synod = fileURLToPath(new URL('../../apps/cluster/dist/main.js', import.meta.url));
// Inside the project, so that packages are found as in a user's project.
const project = new URL(`./three-machines-${process.pid}/`, import.meta.url);
const guide = await readFile(new URL('../guide/three-machines.md', import.meta.url), 'utf8');
const ids = ['n1', 'n2', 'n3'];
const addresses = new Map<string, string>();
const guideAddresses = /10\.0\.0\.\d:\d+/g;

beforeEach(async () => {
  for (const address of new Set(guide.match(guideAddresses))) addresses.set(address, await reserveAddress());
  const program = onLoopback(/(?<=```js\n).*?(?=```)/s.exec(guide)?.[0] ?? '');
  for (const id of ids) {
    await mkdir(new URL(id, project), { recursive: true });
    await writeFile(new URL(`${id}/server.mjs`, project), program);
    for (const name of ['peers.token', 'clients.token'])
      await writeFile(new URL(`${id}/${name}`, project), `the-secret-in-${name}\n`, { mode: 0o600 });
  }
});

afterEach(async () => {
  await cleanUp();
  await rm(project, { recursive: true, force: true });
});

it('the application runs its job, and continues without a killed machine', async () => {
  const servers = ids.map((id) => runOn(id, ['server.mjs', id]));
  const sender = await waitFor('a report', () => servers.find(({ stdout }) => stdout.includes('sends')));
  await sender.stop('SIGKILL');
  const output = () => servers.flatMap((server) => (server === sender ? [] : server.stdout)).join('');
  const before = output();
  await waitFor('a report of another machine', () => output() !== before);
});

it('the program accepts a write without a killed machine', async () => {
  const nodes = ids.map((id) => runOn(id, commandOn(id, 'node')));
  const hasWritten = async () => (await runOn('n2', commandOn('n2', 'put')).ended).code === 0;
  await waitFor('a write', hasWritten);
  await nodes[0]?.stop('SIGKILL');
  await waitFor('a write without n1', hasWritten);
});

it.each(['--id', '--data', '--cluster', '--peers', '--client-listen'])(
  'the program needs %s',
  async (flag) => {
    const command = commandOn('n1', 'node');
    const { code, stderr } = await runOn('n1', command.toSpliced(command.indexOf(flag), 2)).ended;
    expect(code).toBe(2);
    expect(stderr).toContain(`${flag} is missing`);
  },
);

function onLoopback(text: string): string {
  return text.replaceAll(guideAddresses, (address) => addresses.get(address) ?? expect.unreachable());
}

/** Returns the arguments of the guide's command `synod NAME`, changed as the guide says for the machine of `id`. */
function commandOn(id: string, name: string): readonly string[] {
  const [line = ''] = new RegExp(`(?<=^synod )${name} .*`, 'm').exec(guide.replaceAll('\\\n', '')) ?? [];
  const own = line
    .replace('--id n1', `--id ${id}`)
    .replace('listen 10.0.0.1', `listen 10.0.0.${id.slice(1)}`);
  return [synod, ...onLoopback(own).split(/ +/)];
}

function runOn(id: string, args: readonly string[]): Subprocess {
  return new Subprocess([process.execPath, ...args], { cwd: new URL(`${id}/`, project) });
}
