// Opens the built documentation site in Chromium. Its guides and its API reference must look and behave like one site.
import * as fs from 'node:fs';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { cleanUp, Subprocess, skipWithout } from '@synod/testing/internal/processes';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { accessibilityProblems } from './accessibility.js';
import { launchBrowser } from './browser.js';

const site = fileURLToPath(new URL('../../../docs/.vitepress/dist', import.meta.url));
/** The test answers all requests itself, so nothing listens here. */
const origin = 'http://127.0.0.1';
const guide = `${origin}/packages/raft`;
const reference = `${origin}/api/`;
const patiently = { timeout: 30_000 };
/** Script errors, and requests for anything that is not a file of the site. */
const problems: string[] = [];
let browser: Browser | undefined;
let page: Page;

beforeEach(async (test) => {
  if (!fs.existsSync(site)) skipWithout(test, 'the built site (npm test -- docs)');
  browser ??= await launchBrowser(test);
  page = await browser.newPage({
    viewport: { width: 1440, height: 900 },
    deviceScaleFactor: 2,
    reducedMotion: 'reduce',
  });
  page.on('pageerror', ({ message }) => problems.push(message));
  await page.route('**', (route, request) => {
    const file = fileOf(new URL(request.url()));
    if (file !== undefined) return route.fulfill({ path: file });
    problems.push(`requested ${request.url()}`);
    return route.abort();
  });
});

afterEach(async () => {
  await page?.close();
  expect(problems.splice(0)).toEqual([]);
});

afterAll(() => browser?.close());

/** Finds a file as GitHub Pages does. */
function fileOf(url: URL): string | undefined {
  if (url.origin !== origin) return undefined;
  const name = path.join(site, decodeURI(url.pathname));
  const candidates = [name, `${name}.html`, path.join(name, 'index.html')];
  return candidates.find((file) => fs.existsSync(file) && fs.statSync(file).isFile());
}

/** Returns the font and the colours of the page's first paragraph, and whether the browser has loaded Inter. */
function look() {
  return page
    .locator(':is(main, .col-content) p')
    .first()
    .evaluate(async (paragraph) => {
      const { fontFamily, color } = getComputedStyle(paragraph);
      const { colorScheme } = getComputedStyle(document.documentElement);
      const fonts = await document.fonts.load('16px Inter');
      return { fontFamily, color, isDark: colorScheme === 'dark', hasInter: fonts.length > 0 };
    });
}

/** Starts the site's own server, and returns its address. */
async function serveSite(): Promise<string | undefined> {
  const server = new Subprocess([process.execPath, path.join(site, '../../serve-site.js')]);
  return (await server.printed(/at (http:\S+)\//))[1];
}

async function openGuide(): Promise<void> {
  await page.goto(guide);
  // Until Vue has started, the buttons do nothing.
  await page.locator('.VPSwitchAppearance[title*="Switch"]').first().waitFor();
}

const markedEntries = () => page.locator('.site-menu [aria-current="page"]:visible').allTextContents();
const switchAppearance = () => page.getByRole('switch').first().click();

it.for(['light', 'dark'] as const)(
  'has one font and the same %s colours in both parts',
  async (colorScheme) => {
    await page.emulateMedia({ colorScheme });
    await page.goto(guide);
    const inGuide = await look();
    expect(inGuide).toMatchObject({ hasInter: true, isDark: colorScheme === 'dark' });
    await page.goto(reference);
    expect(await look()).toEqual(inGuide);
  },
);

it.for(['light', 'dark'] as const)('has enough contrast in %s colours', async (colorScheme) => {
  await page.emulateMedia({ colorScheme });
  for (const address of ['index.html', 'api/raft/index.html', 'api/core/types/EngineInput.html']) {
    await page.goto(`${origin}/${address}`);
    await page.getByRole('heading').first().waitFor();
    expect(await accessibilityProblems(page, ['color-contrast', 'link-in-text-block'])).toEqual([]);
  }
});

it('highlights code on a page that the reader reaches by a link', async () => {
  await openGuide();
  await page.locator('.VPSidebar').getByRole('link', { name: 'Build a lock service' }).click();
  await page.getByRole('heading', { name: 'Build a lock service' }).waitFor();
  const colours = await page
    .locator('.vp-code span')
    .evaluateAll((all) => all.map((each) => getComputedStyle(each).color));
  expect(new Set(colours).size).toBeGreaterThan(4);
});

it('keeps the choice of light or dark from one part to the other', async () => {
  await openGuide();
  await switchAppearance();
  await expect.poll(look, patiently).toMatchObject({ isDark: true });
  await page.goto(reference);
  expect(await look()).toMatchObject({ isDark: true });
  await switchAppearance();
  expect(await look()).toMatchObject({ isDark: false });
  await page.goto(guide);
  expect(await look()).toMatchObject({ isDark: false });
});

it("opens a result of the search with its entry marked in the reference's sidebar", async () => {
  await openGuide();
  await page.getByRole('button', { name: 'Search' }).click();
  await page.getByRole('searchbox').fill('sealFrame');
  await page.locator('.result[href*="/functions/sealFrame"]').click();
  await page.waitForURL(/sealFrame/);
  await expect.poll(markedEntries, patiently).toEqual(['sealFrame']);
});

it('marks a package in the sidebar when a guide links to its directory', async () => {
  await page.goto(`${reference}raft/`);
  await expect.poll(markedEntries, patiently).toEqual(['@synod/raft']);
});

async function searchInReference(query: string): Promise<void> {
  await page.goto(`${reference}raft/functions/createRaftEngine.html`);
  await page.getByRole('button', { name: 'Search' }).click();
  await page.getByRole('combobox').fill(query);
}

/** Runs in the browser: counts the open search, its overlay, and the styles with which it locks the page. */
function countObstacles(): number {
  return document.querySelectorAll('dialog[open], #tsd-overlay').length + document.body.style.length;
}

const expectUsablePage = () => expect.poll(() => page.evaluate(countObstacles), patiently).toBe(0);

it('leaves a usable page after a hit is opened in another tab', async () => {
  await searchInReference('crc32c');
  await page
    .getByRole('option')
    .first()
    .click({ modifiers: ['Control'] });
  await expectUsablePage();
});

it('opens the selected hit with Enter, and does not open the search again', async () => {
  await searchInReference('crc32c');
  const second = await page.locator('#tsd-search-results a').nth(1).getAttribute('href');
  await page.keyboard.press('ArrowDown');
  await page.locator('#tsd-search-trigger').evaluate((button) => {
    button.addEventListener('click', () => sessionStorage.setItem('reopened', 'yes'));
  });
  await page.keyboard.press('Enter');
  await page.waitForURL(({ href }) => href.replace('.html', '') === `${origin}${second}`);
  expect(await page.evaluate(() => sessionStorage.getItem('reopened'))).toBeNull();
});

it('restores a usable page from the back/forward cache after a search', async (test) => {
  const caching = await launchBrowser(test, true);
  onTestFinished(() => caching.close().then(cleanUp));
  const tab = await caching.newPage();
  await tab.goto(`${await serveSite()}/api/raft/functions/createRaftEngine.html`);
  await tab.getByRole('button', { name: 'Search' }).click();
  await tab.getByRole('combobox').fill('crc32c');
  await tab.evaluate(() => addEventListener('pageshow', () => Object.assign(window, { isRestored: true })));
  await tab.getByRole('option').first().click();
  await tab.waitForURL(/crc32c/);
  const session = await tab.context().newCDPSession(tab);
  await tab.evaluate(() => history.back());
  const evaluate = async (expression: string) =>
    (await session.send('Runtime.evaluate', { expression })).result.value;
  await expect.poll(() => evaluate(`window.isRestored && (${countObstacles})()`), patiently).toBe(0);
});

it("shows hits of the reference in the guides' detailed list without errors", async () => {
  await openGuide();
  page.on('console', (line) => line.type() === 'error' && problems.push(line.text()));
  await page.getByRole('button', { name: 'Search' }).click();
  await page.getByRole('searchbox').fill('balancedFetch');
  await page.locator('.result[href*="/api/"]').first().waitFor();
  await page.getByTitle('Display detailed list').click();
  await page.locator('.excerpt').first().waitFor();
});

it('says so if the index of the search cannot be loaded', async () => {
  await page.route(/@localSearchIndex/, (route) => route.abort());
  await openGuide();
  await page.getByRole('button', { name: 'Search' }).click();
  await page.getByRole('alert').getByText('could not be loaded').waitFor();
  expect(problems.splice(0).filter((problem) => !problem.includes('@localSearchIndex'))).toEqual([]);
});

it.for(['packages/transport-ws', 'guide/deployment'])('shows /%s in the sidebar', async (address) => {
  await page.goto(`${origin}/${address}`);
  const entry = page.locator('.VPSidebar .is-active > .item');
  const isInView = () => entry.evaluate((item) => item.getBoundingClientRect().bottom <= innerHeight);
  await expect.poll(isInView, patiently).toBe(true);
});

it("names the source files on a package's page, by a link or by their path", async () => {
  await page.goto(guide);
  expect(await page.locator('main').innerHTML()).toMatch(/packages\/raft\/src\/[\w-]+\.ts/);
});

it('finds a union by the name of a variant', async () => {
  await searchInReference('changeMembership');
  await page.getByRole('option', { name: /core › EngineInput$/ }).waitFor();
});

it.for([
  ['production checklist', '/guide/deployment#production-checklist'],
  ['power outage', '/guide/safe-use#rules-for-safe-use'],
])('has the same hits for "%s" in both parts, and Enter opens the first', async ([query = '', first]) => {
  const links = (selector: string) =>
    page.locator(selector).evaluateAll((all) => all.map((each) => each.getAttribute('href')));
  await openGuide();
  await page.getByRole('button', { name: 'Search' }).click();
  await page.getByRole('searchbox').fill(query);
  await page.locator('.result').first().waitFor();
  const inGuide = await links('.result');
  await searchInReference(query);
  await expect.poll(() => links('#tsd-search-results a')).toEqual(inGuide);
  await page.keyboard.press('Enter');
  await page.waitForURL(`${origin}${first}`);
});

it('offers to copy only the install command that works', async () => {
  const notes = fs.readFileSync(new URL('../../../packages/raft/README.md', import.meta.url), 'utf8');
  await openGuide();
  const copied = await page.locator('button.copy ~ pre').first().textContent();
  expect(copied).toMatch(
    /nothing is published/i.test(notes) ? /^npm run install-into .* raft\ncd / : /^npm install/,
  );
});

it.for([
  ['', 'deployment#production-checklist'],
  ['guide/guarantees', 'deployment#production-checklist'],
  ['guide/', 'getting-started'],
  ['api/raft/functions/createRaftEngine', 'guide/run-an-engine'],
  ['api/balancer/fetch/functions/balancedFetch', 'guide/balancer-fetch'],
])('links from /%s to %s', async ([from, to]) => {
  await page.goto(`${origin}/${from}`);
  await page.locator(`:is(#VPContent, .col-content) a[href$="${to}"]`).first().waitFor();
});

it('is served with its styles at the addresses of directories, with and without the final slash', async () => {
  onTestFinished(cleanUp);
  const address = await serveSite();
  for (const directory of ['/api', '/api/raft', '/guide', '/guide/']) {
    const { status, url } = await fetch(`${address}${directory}`);
    expect([status, url]).toEqual([200, `${address}${directory.replace(/\/?$/, '/')}`]);
  }
});

it.for([360, 390, 800, 1200])("fits the reference's front page and its tables into %i px", async (width) => {
  await page.setViewportSize({ width, height: 900 });
  await page.goto(reference);
  await page.getByRole('table').first().waitFor();
  await page.evaluate(() => document.fonts.ready.then(() => undefined));
  const hiddenWidths = await page
    .locator('html, table')
    .evaluateAll((all) => all.map((each) => each.scrollWidth - each.clientWidth));
  expect(Math.max(...hiddenWidths)).toBe(0);
});
