/** The guide "Replace a node": its commands and its program run against real clusters. Only the addresses are changed. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { afterEach, beforeEach, expect, it } from 'vitest';

const synod = fileURLToPath(new URL('../../apps/cluster/dist/main.js', import.meta.url));
// Inside the project, so that packages are found as in a user's project.
const project = new URL(`./replace-a-node-${process.pid}/`, import.meta.url);
const running = new Set<ChildProcess>();

beforeEach(async () => {
  await mkdir(new URL('lock-service', project), { recursive: true });
});

afterEach(async () => {
  await Promise.all([...running].map(stop));
  await rm(project, { recursive: true, force: true });
});

/** Starts Node.js and waits until its output matches. */
function start(args: readonly string[], pattern: RegExp): Promise<{ child: ChildProcess; match: string }> {
  const child = spawn(process.execPath, args, { cwd: project, env: { ...process.env, NO_COLOR: '1' } });
  running.add(child);
  return new Promise((resolve, reject) => {
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk: Buffer) => {
        output += chunk.toString();
        const match = pattern.exec(output)?.[0];
        if (match !== undefined) resolve({ child, match });
      });
    child.on('close', () => {
      running.delete(child);
      reject(new Error(`${args.join(' ')} has exited: ${output}`));
    });
  });
}

async function stop(child: ChildProcess): Promise<void> {
  child.kill();
  await once(child, 'close');
}

let nextPort = 7100;

/** Returns an unused address with a port that no other test uses. */
async function freeAddress(): Promise<string> {
  const port = nextPort++;
  const isFree = await new Promise((resolve) => {
    const probe = createServer().on('error', () => resolve(false));
    probe.listen(port, '127.0.0.1', () => probe.close(() => resolve(true)));
  });
  return isFree ? `127.0.0.1:${port}` : await freeAddress();
}

/** Reads a file of the documentation, with a free address for each one that is not in `addresses` yet. */
async function read(name: string, addresses: Map<string, string>): Promise<string> {
  const text = await readFile(new URL(`../${name}`, import.meta.url), 'utf8');
  const pattern = /\d+\.0\.0\.\d:\d+/g;
  for (const address of text.match(pattern) ?? [])
    if (!addresses.has(address)) addresses.set(address, await freeAddress());
  return text.replaceAll(pattern, (address) => addresses.get(address) ?? address);
}

it('the commands replace a node of the program', async () => {
  const { match: n1 } = await start([synod, 'up', '--port', '0'], /(?<=node n1 +http:\/\/)\S+(?=\n)/);
  const guide = await read('guide/replace-a-node.md', new Map([['10.0.0.1:8701', n1]]));
  const commands = guide.match(/(?<=^synod ).*/gm) ?? [];
  expect(commands).toHaveLength(3);
  const members = /^n1 .*\nn2 .*\nn4 +(voter|leader) /m;
  for (const command of commands)
    await start([synod, ...command.split(' ')], command.startsWith('node') ? /clients at/ : members);
});

it('the example replaces a node of the lock service, and restarts the new node', async () => {
  const addresses = new Map<string, string>();
  for (const name of ['lock-service/locks', 'lock-service/node', 'lock-service/replace-node']) {
    const text = await read(`examples/${name}.ts`, addresses);
    const code = ts.transpile(text, { target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.ESNext });
    await writeFile(new URL(`${name}.js`, project), code.replace("locks.ts'", "locks.js'"));
  }
  const founder = (id: string) => start(['lock-service/node.js', id], /prints with token/);
  const [n3] = await Promise.all([founder('n3'), founder('n2'), founder('n1')]);
  await stop(n3.child);
  const members = /^n1 voter, n2 voter, n4 voter$/m;
  await stop((await start(['lock-service/replace-node.js'], members)).child);
  await start(['lock-service/replace-node.js'], members);
});
