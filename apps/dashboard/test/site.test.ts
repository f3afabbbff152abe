// Opens the built documentation site in Chromium. Its guides and its API reference must look and behave like one site.
import * as fs from 'node:fs';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { skipWithout } from '@synod/testing/internal/processes';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeEach, expect, it } from 'vitest';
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
  page = await browser.newPage({ viewport: { width: 1440, height: 900 }, reducedMotion: 'reduce' });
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

it("finds a union by the name of a variant in the reference's own search", async () => {
  await page.goto(reference);
  await page.locator('#tsd-search-status:empty').waitFor({ state: 'attached' });
  await page.getByRole('button', { name: 'Search' }).click();
  await page.getByRole('combobox').fill('changeMembership');
  await page.getByRole('option', { name: /core\.EngineInput$/ }).waitFor();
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
