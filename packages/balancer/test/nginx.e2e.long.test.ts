/** Compares the failed requests in a rolling restart with those behind nginx. Runs with `npm test -- --all --long`. */
import { writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  cleanUp,
  eventually,
  requireProgram,
  reserveAddress,
  Subprocess,
  temporaryDirectory,
} from '@synod/testing/internal/processes';
import { Agent, interceptors, fetch as undiciFetch } from 'undici';
import { afterEach, expect, it } from 'vitest';
import { balancedFetch } from '../src/fetch/index.js';
import { balance } from '../src/fetch/undici.js';
import { startServers } from './servers.js';

type Get = () => Promise<{ text(): Promise<string> }>;

const callersEach = 4;
const downMs = 700;
const upMs = 300;

afterEach(cleanUp);

it.for([2, 3, 10])(
  'no more requests fail than behind nginx while %i servers restart in turn',
  async (count, test) => {
    requireProgram(test, 'nginx', 'nginx-light');
    const servers = await startServers(count);
    for (const server of servers)
      server.handler = (_, response) => void setTimeout(() => response.end('ok'), 10);
    const urls = servers.map(({ url }) => url);
    const balanced = balancedFetch(urls);
    const dispatcher = new Agent().compose(balance(urls), interceptors.retry({ minTimeout: 1 }));
    const clients: Readonly<Record<string, Get>> = {
      balancedFetch: () => balanced('/'),
      interceptor: () => undiciFetch('http://service/', { dispatcher }),
      nginx: await startNginx(urls, ''),
      // With its defaults, nginx refuses requests while all servers have failed within the last ten seconds.
      'nginx, max_fails=0': await startNginx(urls, 'max_fails=0'),
    };

    const stop = new AbortController();
    const loads = Object.entries(clients).map(([name, get]) => load(name, get, stop.signal));
    for (const server of [...servers, ...servers]) {
      await sleep(upMs);
      await server.stop();
      await sleep(downMs);
      await server.start();
    }
    stop.abort();
    const results = await Promise.all(loads);
    await dispatcher.destroy();
    for (const server of servers) await server.stop();

    console.log(
      `${count} servers:`,
      results.map(({ name, failed, sent }) => `${name} ${failed}/${sent}`).join('; '),
    );
    const ours = results.slice(0, 2);
    const theirs = results.slice(2);
    expect(Math.max(...ours.map(({ failed }) => failed))).toBeLessThanOrEqual(
      Math.min(...theirs.map(({ failed }) => failed)),
    );
  },
);

async function startNginx(urls: readonly string[], serverOptions: string): Promise<Get> {
  const directory = await temporaryDirectory('nginx');
  const address = await reserveAddress();
  const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (name) => `${name}_temp_path ${name};`,
  );
  const configuration = `
    daemon off; master_process off; pid nginx.pid; events {}
    http {
      access_log off; ${folders.join(' ')}
      upstream servers { ${urls.map((url) => `server ${new URL(url).host} ${serverOptions};`).join(' ')} }
      server {
        listen ${address};
        location / { proxy_pass http://servers; proxy_next_upstream error timeout http_502 http_503 http_504; }
      }
    }`;
  await writeFile(`${directory}/nginx.conf`, configuration);
  new Subprocess(['nginx', '-p', directory, '-c', 'nginx.conf', '-e', 'error.log']);
  const get = () => fetch(`http://${address}/`);
  await eventually(async () => expect(await (await get()).text()).toBe('ok'));
  return get;
}

/** Sends requests from several callers until the signal aborts. */
async function load(name: string, get: Get, signal: AbortSignal) {
  const result = { name, sent: 0, failed: 0 };
  const call = async () => {
    for (; !signal.aborted; await sleep(20)) {
      const text = await get()
        .then((response) => response.text())
        .catch(() => undefined);
      result.sent++;
      if (text !== 'ok') result.failed++;
    }
  };
  await Promise.all(Array.from({ length: callersEach }, call));
  return result;
}
