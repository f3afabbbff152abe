// Drives each part of the playground in Chromium, and opens each on the built documentation site.
import * as fs from 'node:fs';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { type SkippableTest, skipWithout } from '@synod/testing/internal/processes';
import type { Locator, Page } from 'playwright-core';
import { expect, it, onTestFinished } from 'vitest';
import { partTitles } from '../src/playground/parts.js';
import { expectAccessible } from './accessibility.js';
import { clippedTexts } from './clipped-text.js';
import { losesFocus } from './page-actions.js';
import { leaveAndForget, sharePage } from './shared-page.js';

const site = fileURLToPath(new URL('../../../docs/.vitepress/dist', import.meta.url));
const phone = { width: 360, height: 900 };
let page: Page;
let url: string;

sharePage({ viewport: phone }, (opened, address) => {
  page = opened;
  url = address;
});

const press = (name: string | RegExp) => page.getByRole('button', { name, exact: true }).press('Enter');
const region = (name: string) => page.getByRole('region', { name, exact: true });
const numberIn = async (locator: Locator) =>
  Number.parseFloat(`${await locator.textContent()}`.replace(',', ''));
const figure = (parent: string, name: string) =>
  numberIn(region(parent).locator(`dt:text-is("${name}") + dd`));
const seconds = () => numberIn(page.getByRole('timer'));
/** The text and the drawings of the current part. */
const picture = () =>
  page.locator('.travel').evaluate((part) => ({
    text: part.textContent,
    paths: [...part.querySelectorAll('path')].map((each) => each.getAttribute('d')),
  }));

async function open(address: string, reducedMotion: 'reduce' | 'no-preference' = 'reduce'): Promise<void> {
  await leaveAndForget(page, url);
  await page.emulateMedia({ reducedMotion });
  await page.goto(`${url}${address}`);
  await page.locator('.introduction').waitFor();
}

async function serveSite(test: SkippableTest): Promise<void> {
  if (!fs.existsSync(site)) skipWithout(test, 'the built site (npm test -- docs)');
  await page.route(`${url}{*.html,vp-icons.css,assets/**}`, (route, request) => {
    const file = path.join(site, new URL(request.url()).pathname);
    return fs.existsSync(file) ? route.fulfill({ path: file }) : route.fallback();
  });
}

async function skipTenSeconds(): Promise<void> {
  await press('Skip 5 s');
  await press('Skip 5 s');
}

it('opens on a running election with all nodes in view, unless motion is reduced', async () => {
  await page.setViewportSize({ width: 1366, height: 768 });
  onTestFinished(() => page.setViewportSize(phone));
  await open('#playground', 'no-preference');
  const step = () => page.getByRole('slider').inputValue();
  const first = await step();
  await expect.poll(step, { timeout: 30_000 }).not.toBe(first);
  const bottoms = await page
    .locator('.ring-node, .state-row')
    .evaluateAll((all) => all.map((each) => each.getBoundingClientRect().bottom));
  expect(Math.max(...bottoms)).toBeLessThan(768);
  expect(await figure('Raft', 'Writes confirmed')).not.toBe(await figure('Multi-Paxos', 'Writes confirmed'));
  const play = page.getByRole('button', { name: 'Play', exact: true });
  await press('Next step');
  expect(await play.count()).toBe(1);
  await open('#playground');
  expect(await play.count()).toBe(1);
});

it('stops playing while the user types a seed', async () => {
  await open('#playground', 'no-preference');
  const seed = page.getByLabel('seed');
  await seed.fill('42');
  await page.getByRole('button', { name: 'Play', exact: true }).waitFor();
  expect(await seed.inputValue()).toBe('42');
});

it('leaves the focus on a pressed button that is disabled or moved', async () => {
  await open('#playground');
  await press('crash n1');
  expect(await losesFocus(page.getByRole('button', { name: 'Undo' }))).toBe(false);
  const steps = region('Steps').getByRole('button');
  for (const row of [0, 1, 2, 3, -1, -2, -3])
    expect(await losesFocus(steps.nth(row)), `row ${row}`).toBe(false);
});

it('compares Raft and Multi-Paxos under a script, and under the faults that the user adds', async () => {
  await open('#playground');
  await press('Leader crashes');
  await press('crash n2');
  for (const engine of ['Raft', 'Multi-Paxos'])
    expect(await figure(engine, 'Without a leader')).toBeGreaterThan(4);
  await press('One node reaches a majority');
  expect(await figure('Raft', 'Writes confirmed')).toBe(1);
  expect(await figure('Multi-Paxos', 'Writes confirmed')).toBe(2);
  await region('Raft').locator('.lanes').click();
  expect(await page.locator('[data-state=leader]').count()).toBe(0);
  await press('Step through Multi-Paxos');
  expect(await page.locator('[data-state=leader]').getAttribute('data-node')).toBe('n3');
  await page.waitForURL(/#consensus\?engine=paxos&nodes=5/);
  await expectAccessible(page);
});

it('keeps the script during a visit to another part', async () => {
  await open('#consensus');
  await press('crash n2');
  const before = await picture();
  await page.getByRole('link', { name: 'Checksums' }).press('Enter');
  await page.getByText('CRC-32C: detects').waitFor();
  await page.getByRole('link', { name: 'Consensus' }).press('Enter');
  await region('Raft').waitFor();
  expect(await picture()).toEqual(before);
});

it('stays stopped at its step during a visit to another part', async () => {
  await open('#consensus', 'no-preference');
  await press('Stop');
  const step = await page.getByRole('slider').inputValue();
  await page.getByRole('link', { name: 'Checksums' }).press('Enter');
  await page.getByText('CRC-32C: detects').waitFor();
  await page.getByRole('link', { name: 'Consensus' }).press('Enter');
  expect(await page.locator('.is-play').textContent()).toBe('Play');
  expect(await page.getByRole('slider').inputValue()).toBe(step);
});

it('keeps the stopped run during a visit to another document, such as the API reference', async () => {
  await open('#consensus', 'no-preference');
  await press('Stop');
  await press('crash n2');
  const run = () => page.locator('.viewer, .script').allTextContents();
  const before = await run();
  await page.goto('about:blank');
  await page.goto(`${url}#playground`);
  expect(await page.locator('.is-play').textContent()).toBe('Play');
  expect(await run()).toEqual(before);
});

it('takes a double click as one action', async () => {
  await open('#consensus');
  const actions = page.locator('.script li');
  for (const name of ['pause n3', 'crash n2', 'Cut link n4–n5']) {
    const before = await actions.count();
    await page.getByRole('button', { name, exact: true }).dblclick();
    expect(await actions.count(), name).toBe(before + 1);
  }
});

it('plays from the first step again if it is at the last', async () => {
  await open('#consensus');
  await press('Last step');
  const last = Number(await page.getByRole('slider').inputValue());
  await press('Play');
  await press('Stop');
  expect(Number(await page.getByRole('slider').inputValue())).toBeLessThan(last);
});

it('leaves End to the page, unless the focus is in the viewer', async () => {
  await open('#consensus');
  const slider = page.getByRole('slider');
  const step = await slider.inputValue();
  await page.locator('.introduction').click();
  await page.keyboard.press('End');
  await expect.poll(() => page.evaluate(() => scrollY)).toBeGreaterThan(500);
  expect(await slider.inputValue()).toBe(step);
  await page.keyboard.press('ArrowRight');
  expect(Number(await slider.inputValue())).toBeGreaterThan(Number(step));
  await page.locator('.step-count').click();
  await page.keyboard.press('End');
  expect(await slider.inputValue()).toBe(await slider.getAttribute('max'));
});

it('undoes Next with Previous and the reverse, also on hidden steps', async () => {
  await open('#consensus?engine=raft');
  const slider = page.getByRole('slider');
  const last = Number(await slider.getAttribute('max'));
  for (const start of [last - 1, 40, 24, 23, 22, 18, 17, 16]) {
    await slider.fill(String(start));
    for (const name of ['Next step', 'Previous step', 'Previous step', 'Next step']) await press(name);
    expect(Number(await slider.inputValue())).toBe(start);
  }
  await press('Last step');
  await press('Previous step');
  expect(Number(await slider.inputValue())).toBe(last - 1);
});

it('does to the leader of Multi-Paxos what the user does to that of Raft, and says so', async () => {
  await open('#consensus?engine=raft&script=2500:write-n1,3000:crash-n1');
  for (const engine of ['Raft', 'Multi-Paxos'])
    expect([await figure(engine, 'Leaders elected'), await figure(engine, 'Writes confirmed')]).toEqual([
      2, 1,
    ]);
  await region('Multi-Paxos').getByText('n3 leads here, so it gets the actions of n1.').waitFor();
  await page.getByLabel('Engine').selectOption('Multi-Paxos');
  await page.getByRole('button', { name: 'crash n3 at 3.00 s', exact: true }).waitFor();
});

it('keeps the settings of each part during a visit to another, and clips no text', async () => {
  const visit = async (name: string) => {
    await page.getByRole('link', { name }).press('Enter');
    await page.locator('[aria-current="page"]').getByText(name).waitFor();
  };
  const changes = {
    Checksums: () => page.getByLabel('Text', { exact: true }).fill('mine'),
    'Ack-retry': () => page.getByRole('slider', { name: 'Corruption' }).press('End'),
    'Load balancing': () => region('Server A').getByLabel('down').check(),
  };
  const settings = () =>
    page
      .locator('input')
      .evaluateAll((all: HTMLInputElement[]) => all.map(({ value, checked }) => [value, checked]));
  await open('#consensus');
  for (const [name, change] of Object.entries(changes)) {
    await visit(name);
    await change();
    const before = await settings();
    await expect.poll(() => clippedTexts(page)).toEqual([]);
    await visit('Consensus');
    await visit(name);
    expect(await settings()).toEqual(before);
  }
});

it('catches every corrupted packet by its checksum, and sends the blocks again', async () => {
  await open('#ack-retry');
  const before = await figure('Link', 'Caught and resent');
  await page.getByRole('slider', { name: 'Corruption' }).press('End');
  await press('Skip 5 s');
  expect(await figure('Link', 'Caught by checksum')).toBe(await figure('Link', 'Packets corrupted'));
  expect(await figure('Link', 'Caught and resent')).toBeGreaterThan(before + 20);
});

it('shows which checksum detects which damage', async () => {
  const verdicts = async () =>
    (await page.locator('.checksum h3').allTextContents()).map((text) => /: (\w+)/.exec(text)?.[1]).join();
  await open('#checksums');
  expect(await verdicts()).toBe('misses,detects');
  await press('Forge the CRC');
  expect(await verdicts()).toBe('detects,misses');
  await page.getByLabel('Text', { exact: true }).fill('123456789');
  await press('By hand');
  expect(await verdicts()).toBe('nothing,nothing');
  // The check value of CRC-32C.
  expect(await page.locator('.checksum dd').allTextContents()).toEqual([
    '226',
    '226',
    'e3069283',
    'e3069283',
  ]);
  await press('Flip bit 0, now 1');
  expect(await verdicts()).toBe('detects,detects');
  await page.getByRole('radio', { checked: true }).press('ArrowRight');
  await press('Flip bit 0, now 0');
  expect(await verdicts()).toBe('misses,detects');
  await page.getByLabel('Prime').selectOption('7');
  await page.getByText('Sum modulo 7: misses').waitFor();
  await expectAccessible(page);
});

it('follows the rate, delay and loss of the link, and starts again with the same picture', async () => {
  const goodput = () => numberIn(page.locator('[data-chart=Goodput] li b').first());
  await open('#ack-retry');
  const first = await picture();
  expect(await goodput()).toBeLessThan(2.1);
  await page.getByRole('slider', { name: 'Rate' }).press('End');
  await page.getByRole('slider', { name: 'Delay' }).press('ArrowLeft');
  await page.getByRole('slider', { name: 'Loss' }).press('Home');
  const lost = await figure('Link', 'Packets lost');
  await skipTenSeconds();
  expect(await goodput()).toBeGreaterThan(8);
  expect(await figure('Link', 'Round trip')).toBeLessThan(200);
  expect(await figure('Link', 'Packets lost')).toBe(lost);
  await expectAccessible(page);
  await press('Reset');
  expect(await picture()).toEqual(first);
});

it('shows the shares and errors of each strategy, as the servers change', async () => {
  await open('#load-balancing');
  expect(await figure('Default', 'Failed')).toBeLessThan((await figure('Round robin', 'Failed')) / 2);
  await region('Server D').getByRole('slider', { name: 'Errors' }).press('Home');
  await region('Server C').getByRole('slider', { name: 'Latency' }).press('Home');
  await region('Server B').getByRole('slider', { name: 'Weight' }).press('End');
  await region('Server A').getByLabel('down').press('Space');
  await skipTenSeconds();
  expect(await figure('Round robin', 'Failed')).toBe(0);
  expect(await figure('Round robin', 'p99')).toBeLessThan(50);
  const rows = await region('Weighted').getByRole('listitem').allTextContents();
  expect(rows).toEqual([
    expect.stringMatching(/A0 %(Ejected for|On trial)/),
    expect.stringMatching(/B7\d %/),
    expect.stringMatching(/C1[45] %/),
    expect.stringMatching(/D1[45] %/),
  ]);
  await expectAccessible(page);
});

it('plays at once unless motion is reduced, and requests no frames when paused or left', async () => {
  const requestsFrames = () =>
    page.evaluate(async () => {
      // Ids are consecutive, so a gap shows that the page has requested a frame in between.
      const nextFrame = () =>
        new Promise<number>((resolve) => {
          const id = requestAnimationFrame(() => resolve(id));
        });
      await nextFrame();
      await nextFrame();
      return (await nextFrame()) + 1 < (await nextFrame());
    });
  await open('#ack-retry', 'no-preference');
  await expect.poll(seconds).toBeGreaterThan(10);
  expect(await requestsFrames()).toBe(true);
  await press('Pause');
  await expect.poll(requestsFrames).toBe(false);
  await press('Play');
  await page.getByRole('link', { name: 'Checksums' }).press('Enter');
  await expect.poll(requestsFrames).toBe(false);
  await page.emulateMedia({ reducedMotion: 'reduce' });
  await page.getByRole('link', { name: 'Load balancing' }).press('Enter');
  await page.getByRole('button', { name: 'Play' }).waitFor();
  expect(await seconds()).toBe(10);
});

it('shows the same parts on the documentation site, with the same pictures', async (test) => {
  await serveSite(test);
  for (const part of Object.keys(partTitles)) {
    await open(`#${part}`);
    const inDashboard = await picture();
    await open(`playground.html#${part}`);
    expect(await picture()).toEqual(inDashboard);
    expect(await page.evaluate(() => document.documentElement.scrollWidth - innerWidth)).toBe(0);
  }
  await page.getByRole('link', { name: 'Checksums' }).click();
  await page.getByText('CRC-32C: detects').waitFor();
  // The slash is also the key that opens the site's search.
  const text = page.getByLabel('Text', { exact: true });
  await text.clear();
  await text.pressSequentially('a/b');
  expect(await text.inputValue()).toBe('a/b');
});
