// Tests with a real cluster that the page shows what was typed, and that everything which it shortens can be opened.
import { cleanUp } from '@synod/testing/internal/processes';
import type { Browser, Locator, Page } from 'playwright-core';
import { afterAll, beforeEach, expect, it } from 'vitest';
import { accessibilityProblems } from './accessibility.js';
import { launchBrowser } from './browser.js';
import { clippedTexts } from './clipped-text.js';
import { startCluster } from './started-cluster.js';

const longKey = `long/${'k'.repeat(300)}`;
const longValue = `${'0123456789'.repeat(999)}  the end.`;
let browser: Browser | undefined;
let page: Page;

beforeEach(async (context) => {
  if (browser !== undefined) return;
  browser = await launchBrowser(context);
  const { url } = await startCluster('--nodes=1', '--workers=1');
  const permissions = ['clipboard-read', 'clipboard-write'];
  page = await browser.newPage({ viewport: { width: 390, height: 850 }, hasTouch: true, permissions });
  await page.goto(url);
});

afterAll(async () => {
  await browser?.close();
  await cleanUp();
});

const button = (name: string, parent: Page | Locator = page) =>
  parent.getByRole('button', { name, exact: true });
const keys = () => page.getByRole('region', { name: 'Keys', exact: true });

async function send(operation: string, key: string, value = ''): Promise<void> {
  await page.getByLabel('Key', { exact: true }).fill(key);
  await page.getByLabel('Value', { exact: true }).fill(value);
  await button(operation).click();
  await page.locator('.request-result[aria-busy="false"]').waitFor();
}

async function browse(prefix: string): Promise<void> {
  await button('Keys…').click();
  await page.getByLabel('Prefix').fill(prefix);
  await expect.poll(() => keys().locator('tbody tr').count()).toBe(2);
}

async function expectOpenValue(): Promise<void> {
  const dialog = page.getByRole('dialog', { name: /^Value/ });
  expect(await dialog.locator('pre').allInnerTexts()).toEqual([longValue]);
  await dialog.getByText('10,000 characters').waitFor();
  await page.evaluate(() => navigator.clipboard.writeText(''));
  await button('Copy').press('Enter');
  await button('Copied').waitFor();
  expect(await page.evaluate(() => navigator.clipboard.readText())).toBe(longValue);
  await button('Close', dialog).press('Enter');
}

it('opens and copies a long value from the result, the card and the key browser, by touch and by keyboard', async () => {
  for (const end of ['A', 'B']) await send('Put', longKey + end, longValue);
  await send('Get', `${longKey}B`);
  await button('Show all', page.locator('.request-result')).nth(1).tap();
  await expectOpenValue();
  const onCard = button('Show all', page.locator('.copy-value'));
  await onCard.press('Enter');
  await expectOpenValue();
  expect(await onCard.evaluate((element) => element === document.activeElement)).toBe(true);
  await browse('long/');
  const drawnEnds = () =>
    keys()
      .locator('.history-button .text-line')
      .evaluateAll((all) => all.map((each) => getComputedStyle(each, '::after').content.split('"')[1]));
  await expect.poll(drawnEnds).toEqual(['kkkkkA', 'kkkkkB']);
  await button('Show all', keys()).last().tap();
  await expectOpenValue();
  await button('Close').click();
});

it('opens the whole key and value of an entry of the committed log', async () => {
  await send('Put', `${longKey}C`, `newest ${longValue}`);
  await button('Show all', page.locator('.log-entry', { hasText: 'newest' })).tap();
  const dialog = page.getByRole('dialog', { name: 'Entry' });
  // The page fetches the entry first.
  await dialog.locator('pre').waitFor();
  expect(await dialog.locator('pre').allInnerTexts()).toEqual([`put "${longKey}C" = "newest ${longValue}"`]);
  await button('Close', dialog).click();
});

it.for([
  [390, 'light'],
  [1280, 'dark'],
] as const)(
  'clips no text without a way to open it, at %i px in %s colours',
  async ([width, colorScheme]) => {
    await page.setViewportSize({ width, height: 850 });
    await page.emulateMedia({ colorScheme });
    await expect.poll(() => clippedTexts(page)).toEqual([]);
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(width);
    for (const name of ['Keys…', 'Jobs…', 'Members…']) {
      await button(name).click();
      await page.locator('dialog tbody tr').first().waitFor();
      await expect.poll(() => clippedTexts(page)).toEqual([]);
      if (name === 'Keys…') expect(await accessibilityProblems(page)).toEqual([]);
      await button('Close').click();
    }
  },
);

it('shows a value whole again when the window has room for it', async () => {
  await send('Put', 'k', 'w'.repeat(40));
  const opener = button('Show all', page.locator('.copy-value'));
  await page.setViewportSize({ width: 390, height: 850 });
  await opener.waitFor();
  const lacking = await page
    .locator('.copy-value .text-line > :first-child')
    .evaluate((start) => start.scrollWidth - start.clientWidth);
  // The text needs the room of its button too.
  await page.setViewportSize({ width: 390 + lacking - 10, height: 850 });
  await opener.waitFor({ state: 'detached' });
});

it('keeps spaces', async () => {
  await send('Put', 'two  spaces', 'a  b');
  expect(await page.locator('.outcome code').allInnerTexts()).toEqual(['two  spaces', 'a  b']);
  await send('Put', 'two spaces', 'a b');
  await browse('two');
  expect(await keys().locator('code').allInnerTexts()).toEqual(['two  spaces', 'a  b', 'two spaces', 'a b']);
  await button('Close').click();
});

it('shows the copy and the history of a key whose characters a URL may encode or not', async () => {
  await send('Put', '('.repeat(5000), 'in parentheses');
  await page.locator('.copy').getByText('in parentheses').waitFor();
  await button('Keys…').click();
  await page.getByLabel('Prefix').fill('(');
  await keys().getByText('(((').click();
  await page.getByRole('region', { name: 'Versions' }).getByText('in parentheses').waitFor();
  await button('Back').click();
  await button('Close').click();
});

it('reaches all keys page by page, and all versions of a key', async () => {
  const put = (key: string) => page.request.put(new URL(`v1/kv/${key}`, page.url()).href, { data: 'v' });
  await Promise.all(
    Array.from({ length: 130 }, (_, at) => put(`many/${100 + at}`).then(() => put('many/229'))),
  );
  await button('Keys…').click();
  await page.getByLabel('Prefix').fill('many/');
  await page.getByText('1 to 100 of 130').waitFor();
  await button('Next').click();
  await page.getByText('101 to 130 of 130').waitFor();
  expect(await button('Next').isDisabled()).toBe(true);
  await button('many/229', keys()).click();
  await button('Show more').click();
  const versions = page.getByRole('region', { name: 'Versions' }).locator('tbody tr');
  await expect.poll(() => versions.count()).toBe(131);
  await button('Back').click();
  await button('Previous').click();
  await button('many/100', keys()).waitFor();
  await button('Close').click();
});

it('calls a key too long that does not fit into a URL, and keeps the cards as they are', async () => {
  await send('Put', 'é'.repeat(2000), 'fits');
  await page.locator('.copy').getByText('fits').waitFor();
  await send('Put', 'é'.repeat(3000), 'x');
  await page.getByText('The key is too long').waitFor();
  expect(await page.locator('.copy-value').textContent()).toBe('fits');
});

it('counts the results that are lost with a killed worker', async () => {
  const faults = new URL('v1/faults', page.url()).href;
  await page.getByText(/^ [1-9][\d,]* delivered/).waitFor();
  await page.request.post(faults, { data: { type: 'drop-results', nodes: [], amount: 100 } });
  await page.getByText(/^[1-9]\d+ waiting/).waitFor();
  await button('Kill w1').click();
  await page.getByText(/^[1-9]\d+ lost/).waitFor();
  await page.getByText('0 waiting', { exact: true }).waitFor();
  await page.getByText('No worker is left.').waitFor();
});
