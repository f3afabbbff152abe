/** Follows "Build a live auction" and the README's web page, and uses their pages in Chromium while servers fail. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { cleanUp, runCommand } from '@synod/testing/internal/processes';
import { afterAll, afterEach, expect, it, onTestFinished, type TestContext, vi } from 'vitest';
import { launchBrowser } from '../../apps/dashboard/test/browser.js';
import { followTutorial, type Reader, stepsOf } from './tutorial-runner.js';

const tutorial = 'docs/guide/tutorial-auction.md';
const patiently = { timeout: 60_000 };
const ids = ['n1', 'n2', 'n3'];
let browser: Awaited<ReturnType<typeof launchBrowser>> | undefined;

afterEach(cleanUp);
afterAll(() => browser?.close());

/** Opens a window with its own cookies. */
async function openWindow(test: TestContext) {
  browser ??= await launchBrowser(test);
  const context = await browser.newContext();
  const errors: string[] = [];
  context.on('weberror', (event) => errors.push(event.error().message));
  context.setDefaultTimeout(90_000);
  onTestFinished(async () => {
    await context.close();
    expect(errors).toEqual([]);
  });
  return context.newPage();
}

type Page = Awaited<ReturnType<typeof openWindow>>;

async function logIn(page: Page, reader: Reader, name: string, password = `${name}-secret`): Promise<Page> {
  await page.goto(reader.withFreePorts('http://127.0.0.1:7500'));
  await page.fill('[name=name]', name);
  await page.fill('[name=password]', password);
  await page.click('text=Log in');
  return page;
}

/** Fills in the form, sends it, and returns the answer that the page shows. */
async function submit(page: Page, fields: Record<string, string | number>): Promise<string> {
  for (const [name, value] of Object.entries(fields)) await page.fill(`[name=${name}]`, String(value));
  await page.click('[type=submit]');
  // React empties the form when its action has ended.
  await page.waitForFunction(`[...document.querySelectorAll('input')].every(({ value }) => value === '')`);
  return (await page.locator('output:not(:text("Sending"))').textContent()) ?? '';
}

function expectShown(pages: readonly Page[], selector: string, text: unknown): Promise<void> {
  return expect
    .poll(() => Promise.all(pages.map((page) => page.locator(selector).allTextContents())), patiently)
    .toEqual(pages.map(() => [text]));
}

const tsc = fileURLToPath(new URL('../../node_modules/typescript/bin/tsc', import.meta.url));
const checkTypes = ({ folder }: Reader) => runCommand(process.execPath, tsc, '-p', folder);
const serverOf = (id: string) => `node server.ts ${id} 750${id[1]}`;

function start(reader: Reader, command: string): Promise<void> {
  return reader.follow({ text: '', language: 'sh', code: `${command} # in its own terminal` });
}

/** Waits until a server is ready, and returns the leader that it names. */
function leaderOf(reader: Reader, id: string): Promise<string> {
  return vi.waitFor(async () => {
    const response = await fetch(reader.withFreePorts(`http://127.0.0.1:750${id[1]}/health`));
    const leader = await response.text();
    expect([response.status, leader]).toEqual([200, expect.stringMatching(/^n\d$/)]);
    return leader;
  }, patiently);
}

/** Lets each page bid all the time, and records what the pages show. */
async function keepBidding(pages: readonly Page[]) {
  const accepted = pages.map((): number[] => []);
  let amount = 0;
  let isStopped = false;
  for (const page of pages)
    await page.evaluate(`window.shown = []; window.outages = 0;
      new MutationObserver(() => {
        shown.push(document.querySelector('h2').textContent);
        if (document.querySelector('[role=alert]')) outages++;
      }).observe(document.body, { subtree: true, childList: true, characterData: true });`);
  const bidding = Promise.all(
    pages.map(async (page, at) => {
      while (!isStopped) {
        const bid = ++amount;
        const answer = await submit(page, { amount: bid });
        expect(answer).toMatch(/^Accepted|too low/);
        if (answer === 'Accepted.') accepted[at]?.push(bid);
      }
    }),
  );
  bidding.catch(() => undefined);
  return {
    /** Waits until each page has had more bids accepted. */
    async progress() {
      const before = accepted.map(({ length }) => length);
      const hasProgressed = () => accepted.every(({ length }, at) => length > (before[at] ?? 0) + 1);
      await Promise.race([bidding, vi.waitUntil(hasProgressed, patiently)]);
    },
    async stop() {
      isStopped = true;
      await bidding;
      return accepted;
    },
  };
}

it('on one server, users log in, a sale closes at its time, and a logout reaches every tab', async (test) => {
  const reader = await followTutorial(tutorial, (text) => text.slice(0, text.indexOf('## 5.')));
  await checkTypes(reader);
  const stranger = await logIn(await openWindow(test), reader, 'ada', 'guess');
  await stranger.getByText('password is wrong').waitFor();

  const ada = await logIn(await openWindow(test), reader, 'ada');
  const secondTab = await ada.context().newPage();
  await secondTab.goto(ada.url());
  expect(await submit(ada, { title: '<b>lamp</b>', seconds: 1 })).toBe('Accepted.');
  await expectShown([ada, secondTab], 'h1', '<b>lamp</b>');
  await expectShown([ada, secondTab], 'h2 + p', 'Closed');
  await submit(ada, { title: 'vase', seconds: 600 });
  expect(await submit(ada, { amount: 5 })).toBe('Accepted.');
  expect(await submit(secondTab, { amount: 5 })).toContain('too low');

  const cookies = await ada.context().cookies();
  await ada.click('text=Log out');
  await expectShown([ada, secondTab], 'button', 'Log in');
  await stranger.context().addCookies(cookies);
  await stranger.goto(ada.url());
  await expectShown([stranger], 'button', 'Log in');
});

it('on three servers, each accepted bid is stored once and no view goes back, through partitions, a killed leader and a migration', {
  timeout: 600_000,
}, async (test) => {
  const reader = await followTutorial(tutorial, (text) => text.slice(0, text.indexOf('## 6.')));
  const restart = async (id: string, command = serverOf(id)) => {
    await reader.follow({ text: `Stop \`${serverOf(id)}\` with Ctrl-C`, language: '', code: '' });
    await start(reader, command);
    await leaderOf(reader, id);
  };
  vi.stubEnv('NODE_OPTIONS', `--import=${new URL('partition.mjs', import.meta.url)}`);
  vi.stubEnv('PEER_PORTS', reader.withFreePorts('7511 7512 7513'));
  onTestFinished(() => void vi.unstubAllEnvs());
  await leaderOf(reader, 'n1');
  for (const id of ids) await restart(id);

  const ada = await logIn(await openWindow(test), reader, 'ada');
  const bob = await logIn(await openWindow(test), reader, 'bob');
  await submit(ada, { title: 'lamp', seconds: 3600 });
  await expectShown([ada, bob], 'h1', 'lamp');
  const bidders = await keepBidding([ada, bob]);
  await bidders.progress();

  // Ada's page is on one of the servers, and must leave it while it is cut off.
  for (const id of ids) {
    reader.terminalOf(serverOf(id)).signal('SIGUSR2');
    await bidders.progress();
    reader.terminalOf(serverOf(id)).signal('SIGUSR2');
    await leaderOf(reader, id);
  }
  expect(await ada.evaluate('outages')).toBeGreaterThan(0);

  const leader = await leaderOf(reader, 'n1');
  await reader.terminalOf(serverOf(leader)).stop('SIGKILL');
  await bidders.progress();
  await start(reader, serverOf(leader));
  await leaderOf(reader, leader);

  const deploy = (text: string) => text.slice(text.indexOf('## 6.'), text.indexOf('When <http'));
  for (const step of await stepsOf(tutorial, deploy)) await reader.follow(step);
  await leaderOf(reader, 'n1');
  for (const id of ['n2', 'n3']) {
    await bidders.progress();
    await restart(id);
  }
  await bidders.progress();

  const [ofAda = [], ofBob = []] = await bidders.stop();
  const accepted = [...ofAda, ...ofBob].sort((left, right) => left - right);
  const headings = accepted.map(
    (bid, at) => `${bid} by ${ofAda.includes(bid) ? 'ada' : 'bob'} (bid ${at + 1})`,
  );
  await expectShown([ada, bob], 'h2', headings.at(-1));
  for (const page of [ada, bob]) {
    const shown = await page.evaluate<string[]>('shown');
    const positions = shown.map((heading) => ['No bids', ...headings].indexOf(heading));
    expect(positions).not.toContain(-1);
    expect(positions).toEqual(positions.toSorted((left, right) => left - right));
  }
  await ada.reload();
  await expectShown([ada], 'aside', `The record is ${accepted.at(-1)}`);
  await checkTypes(reader);
});

it("the README's page counts the votes of two guests", async (test) => {
  const setUp = '```sh\nnpm pkg set type=module\nnpm install synod zod react react-dom\n```\n';
  const reader = await followTutorial(
    'README.md',
    (text) => setUp + text.slice(text.indexOf('### The backend of a web page'), text.indexOf('### An etcd')),
  );
  const main = `import { createRoot } from 'react-dom/client';
    import { Poll } from './poll.tsx';
    createRoot(document.body).render(<Poll />);`;
  await writeFile(join(reader.folder, 'main.tsx'), main);
  const script = await reader.start('npx esbuild main.tsx --bundle --minify --jsx=automatic').result();
  await start(reader, 'node server.ts');
  const pages = [await openWindow(test), await openWindow(test)];
  for (const page of pages) {
    await page.context().grantPermissions(['local-network-access']);
    await page.route('http://localhost:5173/', (route) => route.fulfill({ body: '<body></body>' }));
    await page.goto('http://localhost:5173/');
    await page.addScriptTag({ content: script });
    await page.click('button');
  }
  await expectShown(pages, 'button', '2 votes');
});
