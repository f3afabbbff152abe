// Takes the screenshots for the README, in the light and the dark colour scheme: the demo with a heavy and a slow worker, whose
// packets are dropped and corrupted. Then partitions the leader, and takes a screenshot of the recording.
import * as fs from 'node:fs';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { cleanUp, reservePorts, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import type { Page } from 'playwright-core';
import { launchBrowser } from './browser.js';
import { dragToSide } from './page-actions.js';

const program = fileURLToPath(new URL('../../cluster/dist/main.js', import.meta.url));
const phaseMs = 12_000;
/** Narrow for a desktop, so that the picture stays readable when it is scaled down. */
const width = 1200;
const bytesMax = 300_000;

/**
 * Takes the screenshots.
 *
 * @param folder - Directory for `dashboard.png`, `dashboard-dark.png` and `time-travel.png`.
 */
export async function takeScreenshots(folder: string): Promise<void> {
  const url = await startDemo();
  const browser = await launchBrowser().catch(async (error: unknown) => {
    await cleanUp();
    throw error;
  });
  try {
    const page = await browser.newPage({ viewport: { width, height: 900 }, deviceScaleFactor: 1 });
    await page.goto(url);
    await page.getByText('3 of 3 nodes up').waitFor();
    await page.getByText('3 of 3 registered').waitFor();
    await page.getByLabel('steady traffic').check();
    await page.getByRole('button', { name: 'Put' }).click();
    await page.getByText('Put colour = teal').waitFor();
    await disturbWorkers(page);
    // A busy machine causes findings of its own.
    await page.locator('[data-verdict="healthy"]').waitFor({ timeout: 120_000 });
    await page.evaluate(() => (document.activeElement as HTMLElement | null)?.blur());
    await page.evaluate(() => scrollTo(0, 0));
    fs.mkdirSync(folder, { recursive: true });
    const workers = await page
      .locator('.is-workers')
      .evaluate((panel) => panel.getBoundingClientRect().bottom);
    await page.setViewportSize({ width, height: Math.ceil(workers) + 10 });
    await saveScreenshot(page, path.join(folder, 'dashboard.png'));
    await page.emulateMedia({ colorScheme: 'dark' });
    await saveScreenshot(page, path.join(folder, 'dashboard-dark.png'));
    await partitionLeader(page);
    await page.emulateMedia({ colorScheme: 'light' });
    await page.setViewportSize({ width: 1440, height: 862 });
    await page.getByRole('link', { name: 'Recordings' }).click();
    await page.getByRole('button', { name: 'Fetch from the cluster' }).click();
    await page.locator('.viewer').waitFor();
    await saveScreenshot(page, path.join(folder, 'time-travel.png'));
  } finally {
    await browser.close();
    await cleanUp();
  }
}

/** Starts `synod demo`, and returns the address of its dashboard. */
async function startDemo(): Promise<string> {
  const place = ['--port', String(await reservePorts(60)), '--data', await temporaryDirectory('screenshot')];
  const shortLog = ['--snapshot-entries', '200', '--retained-entries', '20'];
  const demo = new Subprocess([process.execPath, program, 'demo', ...place, ...shortLog]);
  return `${(await demo.printed(/dashboard\s+(http:\/\/[\w.:]+)/))[1]}/`;
}

async function disturbWorkers(page: Page): Promise<void> {
  await page.getByLabel('Weight of w1').selectOption('2');
  await page.getByLabel('Slowness of w3').selectOption('300 ms');
  for (const name of ['Drop packets', 'Corrupt packets']) await page.getByRole('button', { name }).click();
  await page.mouse.move(0, 0);
  await page.waitForTimeout(2 * phaseMs);
}

async function partitionLeader(page: Page): Promise<void> {
  const leader = (await page.locator('[data-state="leader"]').getAttribute('data-node')) ?? '';
  await dragToSide(page, leader);
  await page.waitForTimeout(phaseMs);
}

async function saveScreenshot(page: Page, file: string): Promise<void> {
  // Lets the page adapt to a new size or colour scheme.
  await page.waitForTimeout(1100);
  const bytes = await page.screenshot({ path: file, animations: 'disabled' });
  if (bytes.length > bytesMax)
    throw new Error(`${file} has ${bytes.length} bytes: at most ${bytesMax} are allowed`);
  process.stdout.write(`${file}: ${Math.round(bytes.length / 1000)} kB\n`);
}
