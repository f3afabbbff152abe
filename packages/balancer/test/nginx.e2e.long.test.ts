/** Compares a rolling restart, and what the proxy passes on, with nginx. Runs with `npm test -- --all --long`. */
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
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { balancedFetch } from '../src/fetch/index.js';
import { balance } from '../src/fetch/undici.js';
import { listen, listenerOf } from './fronts.js';
import { answerCase, observeCase, proxyCases } from './proxy-cases.js';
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
      nginx: getFrom(await startNginx(urls, '')),
      // With its defaults, nginx refuses requests while all servers have failed within the last ten seconds.
      'nginx, max_fails=0': getFrom(await startNginx(urls, 'max_fails=0')),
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

it.for(['proxyNode', 'proxy'] as const)(
  '%s passes on the same as nginx, except where it is meant to differ',
  async (form, test) => {
    requireProgram(test, 'nginx', 'nginx-light');
    const closing = new AbortController();
    onTestFinished(() => closing.abort());
    const server = await listen(answerCase, closing.signal);
    const ours = await listen(listenerOf(form, balancedFetch([server], { health: false })), closing.signal);
    const theirs = await startNginx(
      [server],
      'max_fails=0',
      `proxy_http_version 1.1; proxy_buffering off; client_max_body_size 0; proxy_set_header Connection "";
     proxy_set_header X-Forwarded-Host $http_host; proxy_set_header X-Forwarded-Proto $scheme;
     proxy_set_header X-Forwarded-For ${form === 'proxy' ? '""' : '$remote_addr'};`,
    );
    for (const [name, { differs, isResolvedByRequest }] of Object.entries(proxyCases)) {
      const [got, expected] = [await observeCase(ours, name), await observeCase(theirs, name)];
      // `proxy` adds the length of a chunked body that has arrived completely. A wrong length would change the body.
      if (form === 'proxy' && expected.headers?.['content-length'] === undefined)
        delete got.headers?.['content-length'];
      if (differs && !(isResolvedByRequest && form === 'proxy'))
        expect.soft(got, `${name}: ${differs}`).not.toEqual(expected);
      else expect.soft(got, name).toEqual(expected);
    }
  },
);

function getFrom(url: string): Get {
  return () => fetch(url);
}

async function startNginx(
  urls: readonly string[],
  serverOptions: string,
  proxyOptions = '',
): Promise<string> {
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
        location / { proxy_pass http://servers; proxy_next_upstream error timeout http_502 http_503 http_504; ${proxyOptions} }
      }
    }`;
  await writeFile(`${directory}/nginx.conf`, configuration);
  new Subprocess(['nginx', '-p', directory, '-c', 'nginx.conf', '-e', 'error.log']);
  const url = `http://${address}`;
  await eventually(async () => expect(await (await fetch(url)).text()).toBe('ok'));
  return url;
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
