// Tests the built page in Chromium with a fake gateway, whose content security policy is stricter than the real one.
import * as fs from 'node:fs';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core';
import { afterAll, afterEach, beforeEach, describe, expect, it } from 'vitest';
import { accessibilityProblems } from './accessibility.js';
import { launchBrowser } from './browser.js';
import { recordChartLabels } from './chart-labels.js';
import { clippedTexts } from './clipped-text.js';
import { FakeGateway } from './fake-gateway.js';
import { losesFocus } from './page-actions.js';

let browser: Browser;
let gateway: FakeGateway;
let url: string;
/** Errors, warnings and requests to other origins. There must be none. */
let problems: string[];

afterAll(async () => {
  await browser?.close();
});

beforeEach(async (context) => {
  browser ??= await launchBrowser(context);
  gateway = new FakeGateway();
  problems = [];
  url = await gateway.start();
});

afterEach(async () => {
  if (browser === undefined) return;
  await Promise.all(browser.contexts().map((context) => context.close()));
  await gateway.stop();
});

async function open(options: BrowserContextOptions = {}): Promise<Page> {
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, ...options });
  const page = await context.newPage();
  page.setDefaultTimeout(30_000);
  page.on('pageerror', (error) => problems.push(`error: ${error.message}`));
  page.on('console', (message) => {
    if (['error', 'warning'].includes(message.type())) problems.push(`console: ${message.text()}`);
  });
  page.on('request', (request) => {
    if (!request.url().startsWith(url)) problems.push(`request to another origin: ${request.url()}`);
  });
  await page.goto(url);
  return page;
}

function card(page: Page, id: string) {
  return page.locator(`[data-node="${id}"]`);
}

async function overflow(page: Page): Promise<number> {
  return page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);
}

/** Sorts parts of an element's text by where they are drawn. Leaves out a part that is split between elements. */
function leftToRight(locator: Locator, parts: readonly string[]): Promise<readonly string[]> {
  return locator.evaluate((element, wanted) => {
    const found: [left: number, part: string][] = [];
    const texts = document.createTreeWalker(element, NodeFilter.SHOW_TEXT);
    for (let text = texts.nextNode(); text !== null; text = texts.nextNode())
      for (const part of wanted) {
        const at = text.textContent?.indexOf(part) ?? -1;
        if (at < 0) continue;
        const range = new Range();
        range.setStart(text, at);
        range.setEnd(text, at + part.length);
        found.push([range.getBoundingClientRect().left, part]);
      }
    return found.sort(([one], [other]) => one - other).map(([, part]) => part);
  }, parts);
}

describe('the page', () => {
  it('shows every node and marks exactly one as leader, by label and shape', async () => {
    const page = await open();
    await page.getByText('Leader n2, term 4 · 3 of 3 nodes up · commit index 128').waitFor();
    expect(await page.locator('[data-node]').count()).toBe(3);
    expect(await page.locator('[data-state="leader"]').count()).toBe(1);
    expect(await card(page, 'n2').textContent()).toContain('Leader');
    expect(await card(page, 'n1').textContent()).toMatch(/Follower[\s\S]*Follows n2/);
    expect(await card(page, 'n2').locator('svg.mark path').count()).toBe(1);
    expect(await card(page, 'n1').locator('svg.mark circle').count()).toBe(1);
    expect(await card(page, 'n2').getByText('replicate · match 128 · next 129').count()).toBe(2);
  });

  it('sends requests only to its own origin, and causes no errors, warnings or policy violations', async () => {
    const page = await open();
    await page.getByText('Live').waitFor();
    await page.getByRole('button', { name: 'Put' }).click();
    await page.getByText('answered by n2').waitFor();
    expect(problems).toEqual([]);
  });

  it('has no panels for keys if the nodes are embedded in an application', async () => {
    gateway.isEmbedded = true;
    const page = await open();
    await page.getByRole('button', { name: 'Members…' }).waitFor();
    expect(await page.getByText(/Keys…|Try it|steady traffic|Committed log|colour/).count()).toBe(0);
    expect(gateway.copyReads).toBe(0);
    expect(await accessibilityProblems(page)).toEqual([]);
  });

  it('can change the load balancing strategy', async () => {
    const page = await open();
    const choice = page.getByLabel('load balancing of reads');
    expect(await choice.inputValue()).toBe('round-robin');
    await choice.selectOption('peak-ewma');
    await expect.poll(() => gateway.strategy, { timeout: 30_000 }).toBe('peak-ewma');
    await expect.poll(() => choice.inputValue(), { timeout: 30_000 }).toBe('peak-ewma');
  });

  it("shows the gateway's samples in the charts and as shares of the reads", async () => {
    const page = await open();
    await page.getByText('commits 42').waitFor();
    expect((await page.locator('.chart-legend li:first-child').allTextContents()).slice(1)).toEqual([
      'write 2.50 ms',
      'n1 1.25 ms',
      'n1 7',
      'n1 30',
    ]);
    expect(await page.locator('.shares li').allTextContents()).toEqual(['n175 %', 'n225 %', 'n30 %']);
    expect(await page.getByText('No client has read').count()).toBe(0);
  });

  it.each([1, 2])(
    'draws whole and readable labels at a devicePixelRatio of %i',
    async (deviceScaleFactor) => {
      // The newest sample is at a full minute, so the last time is at the very end of its axis.
      const samples = [60_000, 120_000].map((ms) => ({
        timeMs: 18e11 + ms,
        commitsPerSecond: 1400,
        nodes: [],
      }));
      const page = await open({ deviceScaleFactor });
      await page.route('**/samples?*', (route) => route.fulfill({ json: { samples } }));
      await page.reload();
      await page.getByText('commits 1,400').waitFor();
      const recorded = await recordChartLabels(page);
      await page.emulateMedia({ colorScheme: 'dark' });
      await expect
        .poll(recorded)
        .toContainEqual(expect.objectContaining({ text: expect.stringMatching(/[27]:00$/) }));
      expect((await recorded()).filter(({ fontSize, margin }) => fontSize < 10 || margin < 0)).toEqual([]);
    },
  );

  it('pages through keys that are too long for a URL, and differ only at their end', async () => {
    for (let number = 100; number < 210; number++) gateway.values.set(`${'k'.repeat(20_000)}${number}`, 'v');
    const page = await open();
    await page.getByRole('button', { name: 'Keys…' }).click();
    await page.getByText('1 to 100 of 110').waitFor();
    await page.getByRole('button', { name: 'Next' }).click();
    await page.getByText('101 to 110 of 110').waitFor();
    expect(await page.locator('.history-button').first().textContent()).toMatch(/k200$/);
  });

  it('shows findings and events on the first screen of a phone, and passes the checks of axe', async () => {
    const finding = {
      code: 'DISK_FULL',
      nodes: ['n1'],
      sinceMs: 1000,
      headline: 'It is full.',
      cause: 'It is full.',
      effect: 'It stores nothing.',
      next: 'df -h',
      evidence: [{ node: 'n1', fact: '0 B free' }],
    };
    gateway.diagnosis = { verdict: 'degraded', timeMs: 13_000, findings: [finding] };
    const page = await open({ viewport: { width: 360, height: 700 } });
    await card(page, 'n1').getByText('disk full').waitFor();
    await page.locator('.verdict.tone-warning').getByText('Next step: df -h').waitFor();
    await page.getByText('It is full. for 12 s').press('Enter');
    expect(await page.locator('[data-finding] dd').allInnerTexts()).toEqual([
      'It stores nothing.',
      'n1: 0 B free',
    ]);
    expect((await page.getByRole('heading', { name: 'Events' }).boundingBox())?.y).toBeLessThan(500);
    expect(await accessibilityProblems(page)).toEqual([]);
  });

  it('shows critical findings in red, with the remedy for a diverged node', async () => {
    const findings = [
      { code: 'STATE_DIVERGED', severity: 'critical', nodes: ['n3'], next: 'Run: synod resync' },
    ];
    gateway.diagnosis = { verdict: 'degraded', findings };
    const page = await open();
    await page.locator('.verdict.tone-bad').getByText('Critical fault').waitFor();
    expect(await card(page, 'n3').textContent()).toContain('synod resync');
  });

  it('transfers less than 100 kB, and less than 200 kB with the viewer and both engines', async () => {
    const dist = fileURLToPath(new URL('../dist', import.meta.url));
    const sizeOf = (files: readonly string[]) =>
      files.reduce((sum, file) => sum + gzipSync(fs.readFileSync(path.join(dist, file))).length, 0);
    const files = fs
      .readdirSync(dist, { recursive: true, encoding: 'utf8' })
      .filter((file) => path.extname(file) !== '');
    // Follows the references from the page, because restoring a build from turbo's cache leaves older files in dist.
    const all = ['index.html'];
    for (const file of all) {
      const text = fs.readFileSync(path.join(dist, file), 'utf8');
      all.push(...files.filter((other) => !all.includes(other) && text.includes(path.basename(other))));
    }
    expect(all).toContainEqual(expect.stringMatching(/playground.*[.]js$/));
    const page = await open();
    await card(page, 'n1').waitFor();
    const requested = await page.evaluate(() =>
      performance.getEntriesByType('resource').map(({ name }) => name),
    );
    const loaded = all.filter(
      (file) => !file.endsWith('.js') || requested.some((name) => name.endsWith(file)),
    );
    expect(loaded.length).toBeGreaterThan(3);
    expect(sizeOf(loaded)).toBeLessThan(100_000);
    expect(sizeOf(all)).toBeLessThan(200_000);
  });

  it('works in a browser whose language is not a valid tag', async () => {
    const context = await browser.newContext();
    await context.addInitScript(() => {
      Object.defineProperty(Navigator.prototype, 'language', {
        get: () => 'en-US@posix',
        configurable: true,
      });
    });
    const page = await context.newPage();
    await page.goto(url);
    await card(page, 'n1').waitFor();
    await page.locator('.uplot canvas').first().waitFor();
  });

  it.each([360, 400, 800, 1280, 1920])(
    'does not scroll horizontally at a width of %i pixels with five nodes',
    async (width) => {
      gateway.addNodes('n4', 'n5');
      const page = await open({ viewport: { width, height: 800 } });
      await card(page, 'n5').waitFor();
      expect(await overflow(page)).toBeLessThanOrEqual(0);
    },
  );

  it('uses the preferred colour scheme', async () => {
    const backgrounds: string[] = [];
    for (const colorScheme of ['light', 'dark'] as const) {
      const page = await open({ colorScheme });
      backgrounds.push(await page.evaluate(() => getComputedStyle(document.body).backgroundColor));
    }
    expect(backgrounds).toEqual(['rgb(245, 245, 242)', 'rgb(15, 19, 24)']);
  });

  it('has no animations if reduced motion is preferred', async () => {
    const animations: string[] = [];
    for (const reducedMotion of ['no-preference', 'reduce'] as const) {
      const page = await open({ reducedMotion });
      await page.getByText('Live').waitFor();
      gateway.sendEvent('n1', {
        type: 'roleChanged',
        from: 'candidate',
        to: 'leader',
        term: 5,
        reason: 'won',
      });
      const event = page.locator('.event').first();
      animations.push(await event.evaluate((element) => getComputedStyle(element).animationName));
    }
    expect(animations).toEqual(['arrive', 'none']);
  });
});

describe('requests to the cluster', () => {
  it('put, get and delete a key, and show revision and node', async () => {
    const page = await open();
    await page.getByLabel('Key').fill('fruit/äpfel');
    await page.getByLabel('Value').fill('7');
    await page.getByRole('button', { name: 'Put' }).click();
    await page.getByText('Put fruit/äpfel = 7').waitFor();
    await page.getByText(/revision 2 · answered by n2 · .* m?s/).waitFor();
    expect(gateway.values.get('fruit/äpfel')).toBe('7');
    await page.getByRole('button', { name: 'Get' }).click();
    await page.getByText('Got fruit/äpfel = 7').waitFor();
    await page.getByRole('button', { name: 'Delete' }).click();
    await page.getByText('Deleted fruit/äpfel').waitFor();
    await page.getByRole('button', { name: 'Get' }).click();
    await page.getByText('Key not found: fruit/äpfel').waitFor();
  });

  it('can be sent with the keyboard', async () => {
    const page = await open();
    await page.getByLabel('Key').focus();
    await page.keyboard.press('ControlOrMeta+A');
    await page.keyboard.type('k');
    await page.keyboard.press('Tab');
    await page.keyboard.type('v');
    await page.keyboard.press('Enter');
    await page.getByText('Put k = v').waitFor();
    expect(gateway.values.get('k')).toBe('v');
  });

  it('show the error code, and whether the request had an effect, until the cluster recovers', async () => {
    gateway.diagnosis = { verdict: 'unavailable' };
    gateway.keyProblem = {
      status: 503,
      error: {
        code: 'NO_LEADER',
        message: 'there is no leader',
        effect: 'none',
        retryable: true,
      },
    };
    const page = await open();
    await page.getByRole('button', { name: 'Put' }).click();
    await page.getByText('NO_LEADER there is no leader').waitFor();
    await page.getByText('The request had no effect.').waitFor();
    gateway.diagnosis = { verdict: 'healthy' };
    await page.getByText('NO_LEADER').waitFor({ state: 'detached' });
  });

  it('replace the earlier result while they wait', async () => {
    const page = await open();
    await page.getByRole('button', { name: 'Put' }).click();
    await page.getByText('Put colour = teal').waitFor();
    await page.route(/v1\/kv\//, () => {});
    await page.getByRole('button', { name: 'Put' }).click();
    await page.getByText('Putting colour').waitFor();
    expect(await page.locator('.request-result').textContent()).not.toMatch(/teal|revision/);
  });

  it.each([390, 1280])('show the whole reason of a failure at a width of %i pixels', async (width) => {
    gateway.keyProblem = { status: 503, error: { code: 'NO_LEADER', message: 'a long reason '.repeat(30) } };
    const page = await open({ viewport: { width, height: 800 } });
    await page.getByRole('button', { name: 'Put' }).click();
    const reason = await page.locator('.outcome.is-problem').boundingBox();
    const panel = await page.locator('.is-try').boundingBox();
    expect(Number(reason?.y) + Number(reason?.height)).toBeLessThan(Number(panel?.y) + Number(panel?.height));
    await expect.poll(() => clippedTexts(page)).toEqual([]);
  });

  it.each([390, 1280])('explain and draw a stale read at a width of %i pixels', async (width) => {
    const page = await open({ viewport: { width, height: 800 } });
    const missing = {
      status: 404,
      headers: { 'synod-node': 'n3' },
      json: { error: { code: 'KEY_NOT_FOUND' } },
    };
    await page.route(/v1\/kv\/.*stale/, (route) => route.fulfill(missing));
    await page.getByLabel('with stale reads').check();
    await page.getByLabel('steady traffic').check();
    expect(await page.locator('.is-violation dl').textContent()).toMatch(
      /Readn3 answered "not found" for demo.*Expected"\d+".*WhyThe read is stale: the write of "\d+" was confirmed/,
    );
    await expect.poll(() => clippedTexts(page)).toEqual([]);
    await page.getByRole('button', { name: 'Show the timeline' }).click();
    const failed = await page.locator('.bar.fails rect').boundingBox();
    expect(Number(failed?.x) + Number(failed?.width)).toBeLessThan(width);
    expect(await page.locator('.bar.fails rect').evaluate((bar) => getComputedStyle(bar).stroke)).toBe(
      'rgb(220, 38, 38)',
    );
    expect(problems.filter((problem) => !problem.includes('404'))).toEqual([]);
  });

  it('are sent repeatedly while steady traffic is enabled', async () => {
    const page = await open();
    await page.getByLabel('steady traffic').check();
    await page.getByText(/\d+ ok · longest gap/).waitFor();
    await page.getByRole('heading', { name: 'Linearizable', exact: true }).waitFor();
    await page.getByLabel('steady traffic').uncheck();
    // Requests in flight may still arrive. After that, there must be none.
    await page.waitForTimeout(300);
    const { revision } = gateway;
    await page.waitForTimeout(700);
    expect(gateway.revision).toBe(revision);
    expect([...gateway.values.keys()].every((key) => key.startsWith('demo/'))).toBe(true);
  });

  it('of steady traffic leave no key behind at a reload', async () => {
    const page = await open();
    await page.getByLabel('steady traffic').check();
    await expect.poll(() => gateway.values.size).toBe(1);
    await page.reload();
    await expect.poll(() => gateway.values.size).toBe(0);
  });

  it('of steady traffic leave no key behind if it is stopped during an outage', async () => {
    const page = await open();
    await page.getByLabel('steady traffic').check();
    await expect.poll(() => gateway.values.size).toBe(1);
    const error = { code: 'NO_LEADER', message: 'no leader', effect: 'none', retryable: true };
    gateway.keyProblem = { status: 503, error };
    const refusal = page.waitForResponse((response) => response.request().method() === 'DELETE');
    await page.getByLabel('steady traffic').uncheck();
    await refusal;
    gateway.keyProblem = undefined;
    await expect.poll(() => gateway.values.size, { timeout: 30_000 }).toBe(0);
  });

  it('say once that an outcome is unknown', async () => {
    const message = 'the write timed out: the command may or may not take effect';
    gateway.keyProblem = { status: 504, error: { code: 'OUTCOME_UNKNOWN', message, effect: 'unknown' } };
    const page = await open();
    await page.getByRole('button', { name: 'Put' }).click();
    await page.getByText(message).waitFor();
    expect(await page.locator('.request-result').textContent()).toBe(`OUTCOME_UNKNOWN ${message}`);
  });

  it('show text as it was typed: in one piece, in its own direction, and apart from its neighbours', async () => {
    const [key, hebrew] = ['מפתח', 'שלום עולם ומלואו'];
    gateway.entries.push({
      index: 1,
      term: 4,
      kind: 'command',
      summary: `put "${key}" = "${hebrew}"`,
      timeMs: 0,
    });
    const page = await open();
    await page.getByLabel('Key', { exact: true }).fill(key);
    for (const value of ['Flags: 🇩🇪🇫🇷🇮🇹🇪🇸!', 'our family 👨‍👩‍👧‍👦', `${hebrew}!`]) {
      await page.getByLabel('Value').fill(value);
      await page.getByRole('button', { name: 'Put' }).click();
      await card(page, 'n1').getByText(value).waitFor();
      expect(await page.locator('.outcome code > *').allTextContents()).toEqual([key, value]);
      expect(await page.locator('.outcome [data-end]').count()).toBe(0);
    }
    const words = hebrew.split(' ').reverse();
    for (const line of [page.locator('.outcome'), card(page, 'n1').locator('.copy')])
      expect(await leftToRight(line, [key, '!', ...words])).toEqual([key, '!', ...words]);
    expect(await leftToRight(page.locator('.log-entry'), [key, '=', ...words])).toEqual([key, '=', ...words]);
  });

  it.each([
    ['Arabic', 'مفتاح طويل جدا لا يتسع له سطر واحد', 'قيمة طويلة جدا لا يتسع لها سطر واحد'],
    ['English', 'a key that is too long for one line', 'a value that is too long for one line'],
  ])('show key, = and value of a clipped entry in %s', async (_language, key, value) => {
    const page = await open({ viewport: { width: 360, height: 800 }, deviceScaleFactor: 2 });
    await page.evaluate(() => addEventListener('error', ({ message }) => console.error(message)));
    gateway.entries.push({
      index: 1,
      term: 4,
      kind: 'command',
      summary: `put "${key}" = "${value}"`,
      timeMs: 0,
    });
    const entry = page.locator('.log-entry');
    await entry.getByRole('button', { name: 'Show all' }).scrollIntoViewIfNeeded();
    const visibleParts = await entry.locator('.text-line').evaluate((line) => {
      const { left, right, top, height } = line.getBoundingClientRect();
      const parts = new Set<Element | null>();
      for (let x = left + 1; x < right - 1; x++) parts.add(document.elementFromPoint(x, top + height / 2));
      return [...parts].map((part) => part?.textContent).join('');
    });
    expect(visibleParts).toBe(`put "${key}" = "${value}"`);
    expect(problems).toEqual([]);
  });

  it('of steady traffic continue while all nodes open their storage', async () => {
    const page = await open();
    await page.getByLabel('steady traffic').check();
    gateway.isStarting = true;
    await page.getByText(/3 of 3 nodes up$/).waitFor();
    gateway.isStarting = false;
    await page.getByText('nodes up · commit index').waitFor();
    expect(await page.getByLabel('steady traffic').isChecked()).toBe(true);
  });

  it.each(['Put', 'Get', 'Delete', 'Kill n2'])(
    'leave the focus on "%s", which ignores presses until the answer',
    async (name) => {
      const page = await open();
      let unanswered = 0;
      await page.route(/v1\/(kv|faults)\//, () => void unanswered++);
      const button = page.getByRole('button', { name, exact: true });
      expect(await losesFocus(button)).toBe(false);
      expect(await button.isDisabled()).toBe(true);
      await page.keyboard.press('Enter');
      await page.waitForResponse('**/v1/explain');
      await expect.poll(() => unanswered).toBe(1);
    },
  );

  it('do not interpret values as HTML', async () => {
    const page = await open();
    const markup = '<img src=x onerror=alert(1)>';
    await page.getByLabel('Value').fill(markup);
    await page.getByRole('button', { name: 'Put' }).click();
    await page.getByText(`Put colour = ${markup}`).waitFor();
    await card(page, 'n1').getByText(markup).waitFor();
    expect(await page.locator('img').count()).toBe(0);
    expect(problems).toEqual([]);
  });
});

describe('the copies of a key', () => {
  it.each([360, 1366])(
    'keep their size with long and binary values at a width of %i pixels',
    async (width) => {
      gateway.addNodes('n4', 'n5');
      const page = await open({ viewport: { width, height: 768 } });
      const sizes = () =>
        page
          .locator('.is-try, .node, .copy')
          .evaluateAll((all) => all.map((each) => [each.scrollWidth, each.clientHeight]));
      await card(page, 'n5').getByText('not set').waitFor();
      const before = await sizes();
      gateway.values.set('colour', '\0\x01\x02');
      await card(page, 'n5').getByText('binary, 3 bytes').waitFor();
      expect(await sizes()).toEqual(before);
      const key = 'k'.repeat(500);
      gateway.values.set(key, `${'W'.repeat(99)}\n`.repeat(1000));
      await page.getByLabel('Key').fill(key);
      await page.getByRole('button', { name: 'Get' }).click();
      await card(page, 'n5').getByText('WWW').first().waitFor();
      expect(await sizes()).toEqual(before);
      expect(await overflow(page)).toBeLessThanOrEqual(0);
    },
  );

  it('are neither shown nor requested after a refusal, until a get succeeds', async () => {
    gateway.values.set('colour', 'secret');
    const page = await open();
    await card(page, 'n1').getByText('secret').waitFor();
    gateway.keyProblem = { status: 401, error: { code: 'UNAUTHORIZED', message: 'permission denied' } };
    await card(page, 'n1').getByText('no access').waitFor();
    const { copyReads } = gateway;
    await page.getByRole('button', { name: 'Get' }).click();
    for (let polls = 0; polls < 4; polls++) await page.waitForResponse('**/v1/explain');
    expect(gateway.copyReads).toBe(copyReads);
    expect(await page.content()).not.toContain('secret');
    gateway.keyProblem = undefined;
    await page.getByRole('button', { name: 'Get' }).click();
    await card(page, 'n1').getByText('secret').waitFor();
  });

  it('are not requested before a login', async () => {
    const cluster = await fetch(`${url}v1/cluster`);
    gateway.clusterText = (await cluster.text()).replaceAll('"program"', '"needsLogin":true,"program"');
    const page = await open();
    await card(page, 'n1').getByText('no access').waitFor();
    for (let polls = 0; polls < 2; polls++) await page.waitForResponse('**/v1/cluster');
    expect(gateway.copyReads).toBe(0);
  });
});

describe('faults', () => {
  it('kill the leader, show and announce the next one, and restart the first', async () => {
    const page = await open();
    await page.getByRole('button', { name: 'Kill n2' }).click();
    await card(page, 'n2').getByText('Down').waitFor();
    await card(page, 'n2').getByText('Killed by SIGKILL.').waitFor();
    gateway.elect('n3', 5);
    await page.locator('[data-node="n3"][data-state="leader"]').waitFor();
    await page.getByRole('status').getByText('n3 is leader in term 5.').waitFor({ state: 'attached' });
    expect(await page.getByRole('button', { name: 'Kill n2' }).count()).toBe(0);
    await page.getByRole('button', { name: 'Restart n2' }).click();
    await expect.poll(() => gateway.faults, { timeout: 15_000 }).toContain('restart n2');
    gateway.elect('n3', 5);
    await page.locator('[data-node="n2"][data-state="follower"]').waitFor();
    expect(gateway.faults).toEqual(['kill n2', 'restart n2']);
    expect(await page.locator('[data-state="leader"]').count()).toBe(1);
  });

  it.each([360, 800, 1366])(
    'move no button at a width of %i pixels, and mark what is outdated',
    async (width) => {
      const page = await open({ viewport: { width, height: 768 } });
      const buttons = page.getByRole('button', { name: /Kill|Restart|Pause|Cut off|Put|Inject|Heal all/ });
      const places = () =>
        buttons.evaluateAll((all) => all.map((each) => each.getBoundingClientRect().toJSON()));
      await page.getByText('Live').waitFor();
      const before = await places();
      const next = 'A long remedy. '.repeat(30);
      const findings = ['STATE_DIVERGED', 'DISK_FULL', 'DISK_SLOW'].map((code) => ({
        code,
        nodes: ['n1'],
        next,
      }));
      gateway.diagnosis = { verdict: 'unavailable', findings };
      await page.getByRole('button', { name: 'Kill n2' }).dispatchEvent('click');
      await page.getByText('3 findings').waitFor();
      await card(page, 'n2').getByText('Down').waitFor();
      expect(await places()).toEqual(before);
      expect(await card(page, 'n2').locator('.term').textContent()).toContain('last known');
      expect(await card(page, 'n3').textContent()).not.toContain('last known');
    },
  );

  it.each([360, 1280])('of all nodes leave labels and addresses readable at %i pixels', async (width) => {
    for (const node of gateway.nodes) node.isUp = false;
    const page = await open({ viewport: { width, height: 800 }, deviceScaleFactor: 2 });
    await card(page, 'n1').getByText('http://127.0.0.1:8711').waitFor();
    const [left, right] = await page
      .locator('[data-link^="n1"]')
      .evaluateAll((all) => all.map((each) => each.getBoundingClientRect()).sort((a, b) => a.x - b.x));
    expect(left?.right).toBeLessThan(right?.left ?? 0);
    // The button for a clipped text appears two frames after the text.
    await page.evaluate(async () => {
      for (let frame = 0; frame < 4; frame++) await new Promise(requestAnimationFrame);
    });
    expect(await page.locator('.process').getByRole('button', { name: 'Show all' }).count()).toBe(0);
  });

  it('have the button that ends them as their next step', async () => {
    const page = await open();
    gateway.diagnosis = { findings: [{ code: 'NODE_DOWN', nodes: ['n2'], next: 'Read its log.' }] };
    await page.getByRole('button', { name: 'Kill n2' }).dblclick();
    await page.getByText('Next step: Press Restart on n2.').waitFor();
    expect(await page.locator('[data-finding] dl').textContent()).toContain('Outside the demoRead its log.');
    expect(gateway.faults).toEqual(['kill n2']);
  });

  it('are sent from the form, and a refusal is shown', async () => {
    const page = await open();
    await page.getByLabel('Kind of fault').selectOption('Lossy link');
    await page.getByLabel('First node').selectOption('n2');
    await page.getByLabel('Amount').fill('25');
    await page.keyboard.press('Enter');
    await page.getByRole('alert').getByText('PROCESS_STATE: not now').waitFor();
    expect(gateway.faults).toEqual(['{"type":"loss","nodes":["n2","n1"],"amount":25}']);
  });

  it('show a refusal on the card of its button, and nowhere else', async () => {
    const page = await open();
    await page.getByRole('button', { name: 'Cut off n3' }).click();
    await card(page, 'n3').getByRole('alert').getByText('not now').waitFor();
    expect(await page.getByRole('alert').count()).toBe(1);
  });

  it('that are past leave the banner green and the cards unmarked, and a headline quotes no error', async () => {
    const headline = 'Requests have failed repeatedly on n1.';
    const cause = `${headline} The last error: ECONNRESET.`;
    const findings = [{ code: 'REQUESTS_FAIL', nodes: ['n1'], isPast: true, headline, cause }];
    gateway.diagnosis = { verdict: 'recovered', findings };
    const page = await open();
    const shown = await page.locator('.verdict.tone-good [data-finding] summary').textContent();
    expect(shown?.trim()).toBe('earlier Requests have failed repeatedly on n1.');
    expect(await card(page, 'n1').locator('.badge').count()).toBe(0);
  });

  it('kill a worker of the demo, and show how the job, the registry and the requests react', async () => {
    const worker = (id: string, state: string, addresses: string[], requests: number) => ({
      id,
      process: { state, ...(state === 'stopped' && { exit: { message: 'killed by SIGKILL' } }) },
      addresses,
      requests,
      reason: addresses.length > 0 ? '' : undefined,
      parts: 6,
      results: { delivered: 9, misdelivered: state === 'stopped' ? 1 : 0, recent: ['accepted', 'caught'] },
    });
    const common = {
      service: 'api',
      schedule: 'report',
      share: 'mailboxes',
      runs: 4,
      balancing: { strategy: 'adaptive', weights: { w1: 0, w2: 7 } },
      requests: 60,
      failures: 0,
    };
    const w2 = worker('w2', 'running', ['127.0.0.1:2'], 30);
    gateway.workers = {
      ...common,
      leader: { id: 'w1', token: 3 },
      workers: [worker('w1', 'running', ['127.0.0.1:1'], 30), w2],
    };
    const page = await open();
    const row = (id: string) => page.locator(`[data-worker="${id}"]`);
    await row('w1').getByText('leads, token 3').waitFor();
    await page.getByRole('button', { name: 'Kill w1' }).click();
    await expect.poll(() => gateway.faults).toEqual(['kill w1']);
    gateway.workers = {
      ...common,
      leader: { id: 'w2', token: 9 },
      workers: [worker('w1', 'stopped', [], 0), { ...w2, requests: 60, latencyMs: 102 }],
    };
    await page.getByRole('button', { name: 'Restart w1' }).waitFor();
    await page.locator('.verdict.tone-warning').getByText('The worker w1 is down.').waitFor();
    expect(await row('w1').textContent()).toMatch(/down.*not registeredno answers.*ms0 %/);
    expect(await row('w2').textContent()).toMatch(
      /token 9 · 6 mailboxes.*registered as 127.0.0.1:2102 ms.*ms100 %/,
    );
    expect(await page.getByLabel('Weight of w2').inputValue()).toBe('7');
    const lowestWeight = (id: string) =>
      page.getByLabel(`Weight of ${id}`).locator('option').first().textContent();
    expect([await lowestWeight('w1'), await lowestWeight('w2')]).toEqual(['0', '1']);
    await page.getByText('18 delivered, 1 of them wrongly').waitFor();
    const warning = page.getByRole('alert').getByText('Every request fails');
    expect(await warning.count()).toBe(0);
    gateway.workers = {
      ...common,
      workers: [worker('w1', 'running', [], 0), worker('w2', 'stopped', [], 0)],
    };
    await warning.waitFor();
    await page.locator('.verdict.tone-bad').getByText('No worker takes requests: w2 is down').waitFor();
    gateway.diagnosis = { verdict: 'unavailable' };
    await row('w1').getByText('cannot register').waitFor();
    expect(await accessibilityProblems(page)).toEqual([]);
    gateway.workers = { ...common, workers: ['w1', 'w2'].map((id) => worker(id, 'stopped', [], 0)) };
    await page.locator('.verdict.tone-bad').getByText('No worker is left.').waitFor();
  });

  it('can be sent again after a kill was refused', async () => {
    const page = await open();
    const error = { code: 'PROCESS_STATE', message: 'not now' };
    await page.route('**/kill', (route) => route.fulfill({ status: 409, json: { error } }), { times: 1 });
    await page.getByRole('button', { name: 'Kill n2' }).click();
    await page.getByRole('alert').getByText('PROCESS_STATE: not now').waitFor();
    await page.getByRole('button', { name: 'Kill n2' }).click();
    await card(page, 'n2').getByText('Down').waitFor();
  });

  it('are sent even if new findings arrive while the button is pressed', async () => {
    const page = await open();
    await page.getByRole('button', { name: 'Kill n2' }).hover();
    await page.mouse.down();
    gateway.diagnosis = { verdict: 'degraded', findings: [{ code: 'A' }, { code: 'B' }, { code: 'C' }] };
    for (let polls = 0; polls < 2; polls++) await page.waitForRequest('**/v1/explain');
    await page.mouse.up();
    await page.locator('[data-node="n2"][data-state="down"]').waitFor();
    await page.locator('[data-finding="C"]').waitFor();
  });

  it('are available only if the gateway allows them', async () => {
    gateway.faultsEnabled = false;
    const page = await open();
    await card(page, 'n2').waitFor();
    expect(
      await page.getByRole('button', { name: /Kill|Restart|Pause|Cut off|Partition|Inject|Heal/ }).count(),
    ).toBe(0);
  });
});

describe('events', () => {
  it('show elections with reasons, newest first, and can be filtered with the keyboard', async () => {
    const page = await open();
    await page.getByText('Live').waitFor();
    gateway.sendEvent(
      'n1',
      { type: 'voteAnswered', candidate: 'n3', term: 5, granted: false, reason: 'its log is older' },
      1000,
    );
    gateway.sendEvent(
      'n2',
      { type: 'roleChanged', from: 'candidate', to: 'leader', term: 6, reason: 'has 2 of 3 votes' },
      2000,
    );
    gateway.sendEvent('n1', { type: 'leaderChanged', leader: 'n2', term: 6 }, 2100);
    gateway.sendEvent('n3', { type: 'leaderChanged', leader: 'n2', term: 6 }, 2200);
    await page.getByText('n1 and n3 follow n2 in term 6').waitFor();
    const lines = await page.locator('.event p').allInnerTexts();
    expect(lines).toEqual([
      'n1 and n3 follow n2 in term 6',
      'n2 becomes leader of term 6: has 2 of 3 votes',
      'n1 refuses n3 a vote in term 5: its log is older',
    ]);
    await page.getByRole('button', { name: 'Leadership' }).focus();
    await page.keyboard.press('Space');
    await page.getByText('becomes leader').waitFor({ state: 'detached' });
    expect(await page.locator('.event').count()).toBe(1);
  });

  it.runIf(process.env.SYNOD_LONG)(
    'leave the page responsive and the cause visible at 5,000 a second (needs --long)',
    async ({ annotate }) => {
      const page = await open();
      await page.getByText('Live').waitFor();
      const session = await page.context().newCDPSession(page);
      // CPU time of the page's thread, which does not depend on the load of the machine.
      await session.send('Performance.enable', { timeDomain: 'threadTicks' });
      gateway.sendEvent('n1', { type: 'storageFull', line: { level: 'warn', message: 'its disk is full' } });
      const frames = await page.evaluateHandle(() => {
        const timesMs: number[] = [];
        requestAnimationFrame(function onFrame(timeMs) {
          timesMs.push(timeMs);
          requestAnimationFrame(onFrame);
        });
        return timesMs;
      });
      const startMs = performance.now();
      for (let sent = 0; sent < 50_000; await page.waitForTimeout(10)) {
        for (; sent < Math.min(50_000, 5 * (performance.now() - startMs)); sent += 2) {
          gateway.sendEvent('n1', { type: 'payloadDropped', peer: 'n2' }, 1_000_000 + sent);
          gateway.sendEvent('n3', { type: 'campaignStarted', term: sent });
        }
      }
      await page.getByText('25,000× since').waitFor({ state: 'attached' });
      const { metrics } = await session.send('Performance.getMetrics');
      expect(metrics.find(({ name }) => name === 'TaskDuration')?.value).toBeLessThan(3);
      // Frame times depend on the load of the machine, so they are only reported.
      const gapsMs = (await frames.jsonValue())
        .map((timeMs, index, all) => timeMs - (all[index - 1] ?? timeMs))
        .sort((a, b) => a - b);
      const quantiles = [0.5, 0.99, 1].map((share) =>
        gapsMs[Math.ceil(share * gapsMs.length) - 1]?.toFixed(1),
      );
      await annotate(`${gapsMs.length} frames; median, p99 and maximum: ${quantiles.join(', ')} ms`);
      expect(await page.getByText('its disk is full').count()).toBe(1);
      expect(problems).toEqual([]);
    },
  );

  it('arrive again when a refused event stream is available', async () => {
    gateway.offersEvents = false;
    const page = await open();
    await page.getByText('Polling', { exact: true }).waitFor();
    gateway.offersEvents = true;
    await page.getByText('Live').waitFor();
    gateway.sendEvent('n1', { type: 'diskSlow', line: { level: 'warn', message: 'syncs take 2 s' } });
    await page.getByText('n1 reports: syncs take 2 s').waitFor();
  });

  it('show the committed log, newest first', async () => {
    gateway.entries.push(
      { index: 127, term: 4, kind: 'noop', summary: 'the first entry of a new leader', timeMs: 1000 },
      { index: 128, term: 4, kind: 'command', summary: 'put "colour" = "teal"', timeMs: 2000 },
    );
    const page = await open();
    await page.getByText('put "colour" = "teal"').waitFor();
    const rows = await page.locator('.is-log tbody tr').allInnerTexts();
    expect(rows.map((row) => row.split(/\s/)[0])).toEqual(['128', '127']);
  });

  it('show the ballots of a Paxos log', async () => {
    const cluster = await fetch(`${url}v1/cluster`);
    gateway.clusterText = (await cluster.text()).replaceAll('"raft"', '"paxos"');
    gateway.entries.push({ index: 128, term: 1025, kind: 'command', summary: 'put "a" = "b"', timeMs: 2000 });
    const page = await open();
    await page.getByText('put "a" = "b"').waitFor();
    expect(await page.locator('.is-log tr > :nth-child(2)').allTextContents()).toEqual(['ballot', '1.1']);
  });
});

describe('a failing gateway', () => {
  it('that sends invalid JSON is reported until it sends valid JSON again', async () => {
    gateway.clusterText = '{"nodes":';
    const page = await open();
    await page.getByText('Disconnected').waitFor();
    gateway.clusterText = '{"nodes":7}';
    await page.getByText('is not valid').first().waitFor();
    gateway.clusterText = '{"nodes":[{"id":"n9","reachable":true,"status":{"engine":{"role":7}}}]}';
    await page.getByText('cannot be shown').waitFor();
    gateway.clusterText = undefined;
    await card(page, 'n2').getByText('Leader').first().waitFor();
    expect(problems.filter((problem) => problem.startsWith('error'))).toEqual([]);
  });

  it('that stops is reported, and the last state remains visible', async () => {
    const page = await open();
    await page.getByText('Live').waitFor();
    await gateway.stop();
    await page.getByText('Disconnected').waitFor();
    await page.getByRole('heading', { name: 'Unknown' }).waitFor();
    await card(page, 'n2').locator('.term').getByText('last known').waitFor();
    expect(await page.locator('[data-node]').count()).toBe(3);
    await page.getByRole('button', { name: 'Put' }).click();
    await page.getByText('GATEWAY_UNREACHABLE').waitFor();
    await page.getByText(/The request may have taken effect/).waitFor();
  });
});
