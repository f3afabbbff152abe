/** Follows "Serve a live counter to browsers", and uses its pages in Chromium while connections and servers fail. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { cleanUp, FaultProxy, runCommand } from '@synod/testing/internal/processes';
import { afterAll, afterEach, expect, it, onTestFinished, type TestContext } from 'vitest';
import { launchBrowser } from '../../apps/dashboard/test/browser.js';
import { followTutorial, type Reader } from './tutorial-runner.js';

const pathOf = (relative: string) => fileURLToPath(new URL(relative, import.meta.url));
const patiently = { timeout: 60_000 };
let browser: Awaited<ReturnType<typeof launchBrowser>> | undefined;

afterEach(cleanUp);
afterAll(() => browser?.close());

/** Follows the page's introduction, and the steps with these numbers. */
function followSteps(...steps: number[]): Promise<Reader> {
  const isWanted = (section: string, at: number) =>
    at === 0 || steps.includes(Number.parseInt(section.slice(3), 10));
  return followTutorial('docs/guide/transport-clients.md', (text) =>
    text
      .split(/^(?=## )/m)
      .filter(isWanted)
      .join(''),
  );
}

/** Opens a tab whose WebSockets go through a proxy. */
async function openTab(test: TestContext, reader: Reader, address: string) {
  browser ??= await launchBrowser(test);
  const url = reader.withFreePorts(address);
  const proxy = await FaultProxy.start(url.replace('http', 'ws'));
  const page = await browser.newPage();
  const errors: string[] = [];
  page.on('pageerror', ({ message }) => errors.push(message));
  onTestFinished(async () => {
    await page.close();
    proxy.close();
    expect(errors).toEqual([]);
  });
  await page.addInitScript(`globalThis.WebSocket = class extends WebSocket {
    constructor(_, ...rest) { super('${proxy.url}/calls', ...rest); }
  };`);
  await page.goto(url);
  return { page, proxy };
}

type Tab = Awaited<ReturnType<typeof openTab>>;

/** Waits until each tab shows these texts in the elements that match the selector. */
function expectShown(tabs: readonly Tab[], selector: string, ...texts: unknown[]): Promise<void> {
  return expect
    .poll(() => Promise.all(tabs.map(({ page }) => page.locator(selector).allTextContents())), patiently)
    .toEqual(tabs.map(() => texts));
}

/** Keeps a tab from reconnecting, until its proxy is reset. */
async function disconnect(tab: Tab): Promise<void> {
  tab.proxy.reset();
  tab.proxy.dropUntilReset('both');
  await expectShown([tab], 'output', 'offline');
}

/** The programs have no handler for this signal, so it ends them like a crash. */
function stop(reader: Reader, command: string): Promise<void> {
  return reader.follow({ text: `Stop \`${command}\` with Ctrl-C`, language: '', code: '' });
}

function start(reader: Reader, command: string): Promise<void> {
  return reader.follow({ text: '', language: 'sh', code: `${command} # in its own terminal` });
}

async function checkTypes({ folder }: Reader): Promise<void> {
  const compilerOptions = {
    module: 'nodenext',
    strict: true,
    noEmit: true,
    skipLibCheck: true,
    allowImportingTsExtensions: true,
    types: ['node'],
    typeRoots: [pathOf('../../node_modules/@types')],
  };
  await writeFile(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
  await runCommand(process.execPath, pathOf('../../node_modules/typescript/bin/tsc'), '-p', folder);
}

it('the counter shows one total on three servers, through a cut, crashes and the loss of the majority', async (test) => {
  const reader = await followSteps(1, 2, 3, 4);
  await checkTypes(reader);
  const first = await openTab(test, reader, 'http://127.0.0.1:7480');
  const second = await openTab(test, reader, 'http://127.0.0.1:7481');
  const both = [first, second];
  await expectShown(both, 'output', '0');
  await disconnect(second);
  await first.page.click('button');
  await expectShown([first], 'output', '1');
  second.proxy.reset();
  await expectShown(both, 'output', '1');

  await stop(reader, 'node counter.ts n2 7481');
  await expectShown([second], 'output', 'offline');
  await first.page.click('button');
  await expectShown([first], 'output', '2');
  await stop(reader, 'node counter.ts n3 7482');
  await expectShown(both, 'output', 'offline');
  await start(reader, 'node counter.ts n2 7481');
  await expectShown(both, 'output', '2');
  await second.page.click('button');
  await expectShown(both, 'output', '3');
});

it('the board equals its database through a cut, a lost change and a crash, and checks access', async (test) => {
  const reader = await followSteps(1, 5, 6, 7);
  await checkTypes(reader);
  const first = await openTab(test, reader, 'http://127.0.0.1:7485/#ada-secret');
  const second = await openTab(test, reader, 'http://127.0.0.1:7485/#ada-secret');
  const both = [first, second];
  const [toDo, done] = ['section:first-child button', 'section:last-child button'];
  const add = async ({ page }: Tab, title: string) => {
    await page.fill('input', title);
    await page.press('input', 'Enter');
  };
  await expectShown(both, toDo, 'unpublished');
  await disconnect(second);
  await add(first, 'milk');
  await expectShown([first], toDo, 'unpublished', 'milk');
  await first.page.click('text=unpublished');
  await expectShown([first], done, 'unpublished');
  second.proxy.reset();
  await expectShown(both, 'output', 'live');
  await expectShown(both, toDo, 'milk');

  await reader.start('node add-card.ts').result();
  await add(second, 'bread');
  await expectShown(both, toDo, 'milk', 'unpublished', 'bread');

  await stop(reader, 'node board.ts');
  await expectShown(both, 'output', 'offline');
  await reader.start('node add-card.ts').result();
  await start(reader, 'node board.ts');
  await expectShown(both, toDo, 'milk', 'unpublished', 'bread', 'unpublished');
  await expectShown(both, 'output', 'live');

  const otherBoard = await openTab(test, reader, 'http://127.0.0.1:7485/?board=office#ada-secret');
  await expectShown([otherBoard], 'output', expect.stringContaining('this is not your board'));
  const anonymous = await openTab(test, reader, 'http://127.0.0.1:7485/');
  await expectShown([anonymous], 'output', expect.stringContaining('refused'));
});
