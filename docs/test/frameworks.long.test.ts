/** Installs NestJS, Fastify, Next.js and pm2 in a temporary directory, and runs their examples with the built packages. */
import { once } from 'node:events';
import * as fs from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import {
  cleanUp,
  eventually,
  killSubprocesses,
  reservePorts,
  Subprocess,
  temporaryDirectory,
  waitFor,
} from '@synod/testing/internal/processes';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });
let root = '';

beforeAll(async () => {
  root = await temporaryDirectory('frameworks');
  fs.cpSync(new URL('../examples/frameworks', import.meta.url), root, { recursive: true });
  const install = ['npm', 'install', '--install-links', '--prefer-offline', '--no-audit', '--no-fund'];
  const env = { NODE_EXTRA_CA_CERTS: process.env.SYNOD_REGISTRY_CA_CERTS };
  await new Subprocess([...install, ...copyPackages('synod')], { cwd: root, env }).result();
  for (const file of ['nestjs/invoices.service.ts', 'nextjs/instrumentation.js', 'pm2/server.js'])
    edit(file, '0 3 * * *', '* * * * * *');
  const flags =
    '--strict --experimentalDecorators --emitDecoratorMetadata --module nodenext --skipLibCheck --types node';
  await start('nestjs', `tsc main.ts invoices.service.spec.ts ${flags}`).result();
});
afterEach(killSubprocesses);
afterAll(cleanUp);

it('NestJS: a unit test of the service opens no store', async () => {
  const before = fs.readdirSync(join(root, 'nestjs'));
  const jest = start('nestjs', 'jest spec.js', { NODE_OPTIONS: '--experimental-vm-modules' });
  await jest.result();
  expect(jest.output).toContain('1 passed');
  expect(fs.readdirSync(join(root, 'nestjs'))).toEqual(before);
});

it('NestJS: a request that is under way at SIGTERM can still use the store', async () => {
  const port = await reservePorts();
  const server = start('nestjs', 'node main.js', { ID: 'single', PORT: String(port) });
  const url = `http://127.0.0.1:${port}/invoices`;
  await eventually(() => fetch(url, { method: 'POST' }));
  const headers = { 'content-type': 'application/json', expect: '100-continue' };
  const slow = request(url, { method: 'POST', headers, agent: false });
  await once(slow, 'continue');
  const stopped = server.stop('SIGTERM');
  // The port is closed after `onModuleDestroy`.
  await eventually(() => expect(fetch(url)).rejects.toThrow());
  const [response] = await once(slow.end('{}'), 'response');
  expect(response.resume().statusCode).toBe(201);
  await stopped;
  expect(server.stderr).toBe('');
});

it('NestJS: the process ends when its node fails', async () => {
  const server = start('nestjs', 'node main.js', { ID: 'failing', PORT: '0' });
  await server.printed('invoices for');
  await expectEndAfterFailure(server, 'nestjs/data/nest/failing');
});

it('NestJS: three instances run each occurrence once through a rolling restart', async () => {
  const ids = ['n1', 'n2', 'n3'];
  const port = await reservePorts(3);
  const PEERS = JSON.stringify(Object.fromEntries(ids.map((id, at) => [id, `ws://127.0.0.1:${port + at}`])));
  const instance = (ID: string) => start('nestjs', 'node main.js', { ID, PEERS, PORT: '0' });
  const all = ids.map(instance);
  const output = () => all.map(({ stdout }) => stdout).join();
  await expectMoreRuns(output);
  for (const [at, id] of ids.entries()) {
    await all[at]?.stop('SIGTERM');
    all.push(instance(id));
    await all.at(-1)?.printed('initialized');
    await expectMoreRuns(output);
  }
});

it('Fastify: a route triggers the job, another shows its outcome, and a failed node ends the process', async () => {
  const PORT = String(await reservePorts());
  const server = start('fastify', 'node server.js', { PORT });
  const url = `http://localhost:${PORT}/invoices`;
  await eventually(() => fetch(url, { method: 'POST' }));
  await expectAnswer(url, '"outcome":"succeeded"');
  expect(await server.stop('SIGTERM')).toMatchObject({ code: 0, stderr: '' });
  server.start();
  await expectAnswer(url, '"outcome":"succeeded"');
  await expectEndAfterFailure(server, 'fastify/data/fastify/n1');
});

it('Next.js: builds without a store, serves, ends when its node fails, and survives a hot reload', async () => {
  await start('nextjs', 'next build').result();
  expect(fs.existsSync(join(root, 'nextjs/data'))).toBe(false);
  for (const mode of ['start', 'dev']) {
    const port = await reservePorts();
    const server = start('nextjs', `next ${mode} -H 127.0.0.1 -p ${port}`);
    const url = `http://127.0.0.1:${port}/flags`;
    await server.printed('invoices for');
    await expectAnswer(url, 'light');
    if (mode === 'dev') {
      edit('nextjs/store.js', '() =>', 'async () =>');
      edit('nextjs/app/flags/route.js', 'light', 'dark');
      await expectAnswer(url, 'dark');
    }
    await expectMoreRuns(() => server.stdout);
    if (mode === 'start') await expectEndAfterFailure(server, 'nextjs/data/next');
    await killSubprocesses();
  }
});

it('pm2: the node and the job survive reloads with wait_ready', async () => {
  const daemon = start('pm2', 'pm2 start ecosystem.config.cjs --no-daemon');
  await daemon.printed(/(online.*){3}/s);
  const logs = join(root, '.pm2/logs');
  const output = () =>
    fs
      .readdirSync(logs)
      .map((name) => fs.readFileSync(join(logs, name), 'utf8'))
      .join();
  for (let round = 0; round < 2; round++) {
    await expectMoreRuns(output);
    await start('pm2', 'pm2 reload server').result();
  }
  await expectMoreRuns(output);
  expect(daemon.output).not.toMatch(/SIGKILL|code \[[1-9]/);
});

/** Copies a built package and those that it needs, and returns their directories. */
function copyPackages(name: string): string[] {
  const from = new URL(`../../packages/${name}/`, import.meta.url);
  const to = join(root, 'packages', name);
  if (fs.existsSync(to)) return [];
  fs.cpSync(new URL('dist', from), join(to, 'dist'), { recursive: true });
  const manifest = JSON.parse(
    fs.readFileSync(new URL('package.json', from), 'utf8').replace(/workspace:./g, '*'),
  );
  fs.writeFileSync(join(to, 'package.json'), JSON.stringify({ ...manifest, scripts: {} }));
  const needed = Object.keys({ ...manifest.dependencies }).flatMap(
    (each) => /^@synod\/(.*)/.exec(each)?.[1] ?? [],
  );
  return [to, ...needed.flatMap(copyPackages)];
}

function edit(file: string, from: string, to: string): void {
  fs.writeFileSync(join(root, file), fs.readFileSync(join(root, file), 'utf8').replace(from, to));
}

function start(example: string, command: string, variables: Record<string, string> = {}): Subprocess {
  const PATH = `${join(root, 'node_modules/.bin')}:${process.env.PATH}`;
  const quiet = {
    NEXT_TELEMETRY_DISABLED: '1',
    PM2_DISCRETE_MODE: 'true',
    PM2_DISABLE_VERSION_CHECK: 'true',
  };
  const env = { PATH, NODE_ENV: undefined, PM2_HOME: join(root, '.pm2'), ...quiet, ...variables };
  return new Subprocess(command.split(' '), { cwd: join(root, example), env });
}

function expectAnswer(url: string, text: string): Promise<void> {
  return eventually(async () => expect(await (await fetch(url)).text()).toContain(text));
}

/** Makes the node fail, by deleting its directory. */
async function expectEndAfterFailure(server: Subprocess, directory: string): Promise<void> {
  fs.rmSync(join(root, directory), { recursive: true, maxRetries: 5 });
  expect(await server.ended).toMatchObject({ code: 1, stderr: expect.stringContaining('has stopped') });
}

/** Waits for a run that is not yet due, and expects that each second so far has had exactly one. */
async function expectMoreRuns(output: () => string): Promise<void> {
  const times = () =>
    Array.from(output().matchAll(/invoices for \S*?(\d{4}-\S+Z)/g), ([, time = '']) =>
      Date.parse(time),
    ).sort();
  const laterMs = Date.now() + 2000;
  await waitFor('more runs', () => times().some((time) => time > laterMs));
  await eventually(() => expect(times()).toEqual(times().map((_, at, [first = 0]) => first + 1000 * at)));
}
