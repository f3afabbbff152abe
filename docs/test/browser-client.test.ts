/** Runs the built client of `@synod/transport-ws` in Chromium, and with `--long` also in Firefox. */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import {
  CallFailedError,
  type ClientCall,
  createWebSocketServer,
  type ServerEvent,
  typedCalls,
} from '@synod/transport-ws';
import { build } from 'esbuild';
import { afterAll, describe, expect, it, onTestFinished, type TestContext } from 'vitest';
import { launchBrowser } from '../../apps/dashboard/test/browser.js';
import { launchFirefox, type ScriptedBrowser } from './firefox.js';

const pathOf = (relative: string) => fileURLToPath(new URL(relative, import.meta.url));
const launchers = { Chromium: launchBrowser, Firefox: launchFirefox };
type BrowserName = keyof typeof launchers;
const browserNames: readonly BrowserName[] = process.env.SYNOD_LONG ? ['Chromium', 'Firefox'] : ['Chromium'];
const browsers: { [Name in BrowserName]?: ScriptedBrowser } = {};

afterAll(() => Promise.all(Object.values(browsers).map((browser) => browser.close())));

async function bundleClient(): Promise<string> {
  const contents = "export { createWebSocketClient, typedCalls } from '@synod/transport-ws/client';";
  const { outputFiles, warnings } = await build({
    stdin: { contents, resolveDir: pathOf('.') },
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2022',
    write: false,
  });
  expect(warnings).toEqual([]);
  return outputFiles[0]?.text ?? '';
}

async function openPage(test: TestContext, name: BrowserName, url: string) {
  browsers[name] ??= await launchers[name](test);
  const page = await browsers[name].newPage();
  const errors: string[] = [];
  page.on('pageerror', ({ message }) => errors.push(message));
  onTestFinished(async () => {
    await page.close();
    expect(errors).toEqual([]);
  });
  await page.goto(url);
  return page;
}

/** Serves a page whose scripts have the globals `client`, `call` and `events`. */
async function openClient(test: TestContext, name: BrowserName, isListed = true) {
  const bundle = await bundleClient();
  const server = createServer(({ url }, response) => {
    response.setHeader('set-cookie', 'user=ada');
    if (url === '/client.js') response.setHeader('content-type', 'text/javascript').end(bundle);
    else response.setHeader('content-type', 'text/html').end('<!doctype html>');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const seen = { events: [] as ServerEvent[], authentications: 0, generators: 0 };
  const hub = createWebSocketServer({
    listen: { server, path: '/calls' },
    origins: [isListed ? origin : 'http://127.0.0.1'],
    authenticate({ headers }) {
      seen.authentications++;
      return { id: headers.cookie?.replace('user=', '') ?? '' };
    },
    onEvent: (event) => seen.events.push(event),
  });
  const call = typedCalls<{
    double(n: number): number;
    chunks(): AsyncGenerator<Uint8Array>;
    returned(): AsyncIterable<Uint8Array>;
    delegated(): AsyncIterable<Uint8Array>;
  }>(hub, {
    echo: (value: unknown, { from }: ClientCall) => ({ from, value }),
    fail() {
      throw new CallFailedError({ code: 'EXIT', message: 'it failed', data: { exitCode: 3 } });
    },
    async *count() {
      seen.generators++;
      try {
        for (let index = 0; ; index++) yield index;
      } finally {
        seen.generators--;
      }
    },
  });
  await hub.start();
  onTestFinished(async () => {
    await hub.close({ drainMs: 0 });
    server.close();
  });
  const page = await openPage(test, name, origin);
  const run = (code: string) => page.evaluate(`(async () => { ${code} })()`);
  await run(`
    const { createWebSocketClient, typedCalls } = await import('/client.js');
    globalThis.events = [];
    globalThis.client = createWebSocketClient({ url: '/calls', onEvent: ({ type }) => events.push(type) });
    globalThis.call = typedCalls(client, {
      double: (n) => 2 * n,
      returned: () => file.stream(),
      async *delegated() { yield* file.stream(); },
      async *chunks() { for (let left = 40; left > 0; left--) yield new Uint8Array(200_000); },
    });
    void client.start();`);
  return { hub, call, run, seen };
}

it('the bundle for browsers contains nothing of the server or the mesh', async () => {
  const bundle = await bundleClient();
  const server = await readFile(pathOf('../../packages/transport-ws/dist/index.js'), 'utf8');
  for (const name of ['onClientUp', 'authenticate', 'historyBytesMax', 'cluster', 'node:']) {
    expect(server).toContain(name);
    expect(bundle).not.toContain(name);
  }
});

describe.for(browserNames)('in %s', (name) => {
  it('a page with a cookie makes calls, with dates, bytes and errors', async (test) => {
    const { run } = await openClient(test, name);
    expect(await run("return call('echo', new Date(5))")).toEqual({ from: 'ada', value: new Date(5) });
    // Chromium sends such a message in many fragments.
    const echoBytes = "(await call('echo', new Uint8Array(2_000_000).fill(7))).value";
    expect(await run(`return ${echoBytes}.reduce((sum, byte) => sum + byte, 0)`)).toBe(14_000_000);
    const failure = await run("return call('fail').catch(({ code, data }) => ({ code, data }))");
    expect(failure).toEqual({ code: 'EXIT', data: { exitCode: 3 } });
  });

  it('a page reads a stream, and ends its generator by leaving the loop', async (test) => {
    const { run, seen } = await openClient(test, name);
    const read =
      "let next = 0; for await (const n of call.stream('count')) if (n !== next++ || n === 1e5) return next;";
    expect(await run(read)).toBe(100_001);
    await expect.poll(() => seen.generators).toBe(0);
  });

  it('the server calls a page, and reads its stream', async (test) => {
    const { hub, call } = await openClient(test, name);
    await expect.poll(() => hub.connected()).toEqual(['ada']);
    const [tab = ''] = hub.connectionsOf('ada');
    expect(await call(tab, 'double', 21)).toBe(42);
    let bytes = 0;
    for await (const chunk of call.stream(tab, 'chunks')) bytes += chunk.length;
    expect(bytes).toBe(8_000_000);
  });

  // A generator's items are not split, and Firefox's chunks of a file do not fit into a message.
  it.for(name === 'Firefox' ? (['returned'] as const) : (['returned', 'delegated'] as const))(
    'a page uploads a file whose stream is %s',
    async (method, test) => {
      const { hub, call, run } = await openClient(test, name);
      await run("globalThis.file = new File([new Uint8Array(24e6)], 'video.mp4'); await client.start();");
      const [tab = ''] = hub.connectionsOf('ada');
      let bytes = 0;
      for await (const chunk of call.stream(tab, method)) {
        // Chromium's chunks have their largest size if it can read ahead.
        if (bytes === 0) await sleep(300);
        bytes += chunk.length;
      }
      expect(bytes).toBe(24e6);
    },
  );

  it('a page reconnects, and its next call waits for that', async (test) => {
    const { hub, run } = await openClient(test, name);
    await run("globalThis.items = call.stream('count')[Symbol.asyncIterator](); await items.next();");
    hub.disconnect('ada');
    expect(await run('try { while (!(await items.next()).done); } catch ({ code }) { return code; }')).toBe(
      'PEER_LOST',
    );
    expect(await run("return call('echo', 1)")).toEqual({ from: 'ada', value: 1 });
    expect(await run('return events')).toEqual(['up', 'down', 'retrying', 'up']);
  });

  it('a page of another origin is refused before its cookie is looked at', async (test) => {
    const { run, seen } = await openClient(test, name, false);
    await expect.poll(() => run('return events[0]')).toBe('retrying');
    expect(seen.events[0]).toMatchObject({ type: 'connectionRejected', reason: 'ORIGIN' });
    expect(seen.authentications).toBe(0);
  });
});
