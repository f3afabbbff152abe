/**
 * Drives the system's Firefox through WebDriver BiDi (W3C). Playwright cannot do that: it needs its own build of Firefox,
 * or commands that the extended support release lacks.
 */
import { once } from 'node:events';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { cleanUp, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import type { TestContext } from 'vitest';

/** What the tests need of a browser. Those of Playwright have it too. */
export interface ScriptedBrowser {
  newPage(): Promise<ScriptedPage>;
  close(): Promise<void>;
}

interface ScriptedPage {
  /** Reports the errors that the page's scripts do not catch. */
  on(event: 'pageerror', listener: (error: Error) => void): unknown;
  goto(url: string): Promise<unknown>;
  /** Returns the awaited value of an expression. */
  evaluate(expression: string): Promise<unknown>;
  close(): Promise<unknown>;
}

type RemoteValue =
  | { readonly type: 'array'; readonly value: readonly RemoteValue[] }
  | { readonly type: 'object'; readonly value: readonly (readonly [string, RemoteValue])[] }
  | { readonly type: 'date'; readonly value: string }
  | { readonly type: 'string' | 'number' | 'boolean' | 'undefined'; readonly value?: unknown };

type Evaluation =
  | { readonly type: 'success'; readonly result: RemoteValue }
  | { readonly type: 'exception'; readonly exceptionDetails: { readonly text: string } };

const installedPaths = [
  '/usr/bin/firefox-esr',
  '/usr/bin/firefox',
  '/Applications/Firefox.app/Contents/MacOS/firefox',
];

/** Firefox logs a refused connection just like an uncaught error, so the page logs its errors itself. */
const logErrors = `
  addEventListener('error', ({ message }) => console.error(message));
  addEventListener('unhandledrejection', ({ reason }) => console.error(String(reason)));`;

/** Starts a headless Firefox with a new, empty profile. Skips the test if none is installed. */
export async function launchFirefox(test: TestContext): Promise<ScriptedBrowser> {
  const program = installedPaths.find((file) => fs.existsSync(file));
  if (program === undefined) return test.skip('needs Firefox (Debian: firefox-esr)');
  const profile = await temporaryDirectory('firefox');
  // Without DNS, it reaches none of its vendor's services.
  fs.writeFileSync(path.join(profile, 'user.js'), 'user_pref("network.dns.disabled", true);\n');
  const firefox = new Subprocess([
    program,
    '--headless',
    '--no-remote',
    '--profile',
    profile,
    '--remote-debugging-port=0',
  ]);
  const [, address] = await firefox.printed(/WebDriver BiDi listening on (ws:\S+)\s/);
  const socket = new WebSocket(`${address}/session`);
  await once(socket, 'open');
  await send(socket, 'session.new', { capabilities: {} });
  await send(socket, 'session.subscribe', { events: ['log.entryAdded'] });
  return {
    newPage: () => openTab(socket),
    async close() {
      await send(socket, 'browser.close', {});
      await cleanUp();
    },
  };
}

async function openTab(socket: WebSocket): Promise<ScriptedPage> {
  const { context } = await send<{ context: string }>(socket, 'browsingContext.create', { type: 'tab' });
  return {
    on(_event, listener) {
      socket.addEventListener('message', ({ data }) => {
        const { params: entry } = JSON.parse(data);
        if (entry?.method === 'error' && entry.source.context === context) listener(new Error(entry.text));
      });
    },
    async goto(url) {
      await send(socket, 'browsingContext.navigate', { context, url, wait: 'complete' });
      await send(socket, 'script.evaluate', {
        expression: logErrors,
        target: { context },
        awaitPromise: false,
      });
    },
    async evaluate(expression) {
      const parameters = { expression, target: { context }, awaitPromise: true };
      const evaluation = await send<Evaluation>(socket, 'script.evaluate', parameters);
      if (evaluation.type === 'exception') throw new Error(evaluation.exceptionDetails.text);
      return localValueOf(evaluation.result);
    },
    close: () => send(socket, 'browsingContext.close', { context }),
  };
}

let commands = 0;

function send<Result>(socket: WebSocket, method: string, params: object): Promise<Result> {
  const id = ++commands;
  socket.send(JSON.stringify({ id, method, params }));
  return new Promise((resolve, reject) => {
    socket.addEventListener('message', function settle({ data }) {
      const answer = JSON.parse(data);
      if (answer.id !== id) return;
      socket.removeEventListener('message', settle);
      if (answer.type === 'success') resolve(answer.result);
      else reject(new Error(`${method} failed: ${answer.message}`));
    });
  });
}

function localValueOf(remote: RemoteValue): unknown {
  if (remote.type === 'array') return remote.value.map(localValueOf);
  if (remote.type === 'object')
    return Object.fromEntries(remote.value.map(([name, value]) => [name, localValueOf(value)]));
  return remote.type === 'date' ? new Date(remote.value) : remote.value;
}
