// Tests the page with the demo's real workers, whose balancing and packets are changed from the page. The exact shares of
// each strategy are tested in virtual time, in worker-traffic.test.ts.
import { cleanUp } from '@synod/testing/internal/processes';
import type { Page } from 'playwright-core';
import { expect, it, onTestFinished } from 'vitest';
import { launchBrowser } from './browser.js';
import { startCluster } from './started-cluster.js';

const patiently = { timeout: 60_000 };

it('shows all six packages, and how balancing and delivery react to its controls', async (context) => {
  const browser = await launchBrowser(context);
  onTestFinished(() => browser.close().then(cleanUp));
  const { url } = await startCluster('--nodes=1', '--workers=2');
  const page = await browser.newPage({ viewport: { width: 360, height: 800 } });
  await page.goto(url);
  for (const name of ['core', 'raft', 'paxos', 'transport-ws', 'balancer', 'integrity'])
    await page.getByText(`@synod/${name}`).first().waitFor();
  await page.getByText('2 of 2 registered').waitFor(patiently);
  await checkBalancing(page);
  await checkDelivery(page);
  await checkLostQuorum(page);
});

async function checkBalancing(page: Page): Promise<void> {
  const worker = page.locator('[data-worker="w2"]');
  const share = async () => Number.parseInt((await worker.getByText('of requests').textContent()) ?? '', 10);
  await page.getByRole('button', { name: 'Weighted' }).click();
  await page.getByLabel('Weight of w2').selectOption('10');
  await expect.poll(share, patiently).toBeGreaterThan(70);

  await page.getByRole('button', { name: 'Round robin' }).click();
  await worker.getByText('ignored').waitFor();
  await worker.getByText('Takes equal turns.').waitFor(patiently);
  await page.getByLabel('Slowness of w2').selectOption('1000 ms');
  await worker.getByText(/\d s latency/).waitFor(patiently);

  await page.getByLabel('Weight of w2').selectOption('1');
  await page.getByRole('button', { name: 'Least request' }).click();
  await expect.poll(share, patiently).toBeLessThan(30);
  await page.getByLabel('Slowness of w2').selectOption('0 ms');
  await page.getByRole('button', { name: 'Heal all', disabled: true }).waitFor();
}

async function checkDelivery(page: Page): Promise<void> {
  const results = page.getByRole('region', { name: 'Results over UDP' });
  const text = async () => (await results.getByRole('listitem').allTextContents()).join('\n');
  await results.waitFor();
  const count = async (label: string) =>
    Number(new RegExp(`([\\d,]+) ${label}`).exec(await text())?.[1]?.replaceAll(',', ''));
  const exceeds = (label: string, least: number) =>
    expect.poll(() => count(label), patiently).toBeGreaterThan(least);
  expect([await count('dropped'), await count('corrupted')]).toEqual([0, 0]);

  await results.getByRole('button', { name: 'Drop packets' }).click();
  await exceeds('dropped', 0);
  await results.getByRole('button', { name: 'Corrupt packets' }).click();
  await exceeds('caught', 0);
  await exceeds('sent again', 0);
  await page.locator('[data-worker="w1"] .packet.is-caught').first().waitFor();
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(360);

  await results.getByRole('button', { name: 'Drop packets', pressed: true }).click();
  await results.getByRole('button', { name: 'Drop packets', pressed: false }).waitFor();
  await page.getByRole('button', { name: 'Heal all' }).click();
  await results.getByRole('button', { name: 'Corrupt packets', pressed: false }).waitFor();
  await exceeds('delivered', (await count('waiting')) + (await count('delivered')));
  expect(await text()).toMatch(/delivered, each once and in order.*\b(\d+) corrupted, \1 caught/s);
}

async function checkLostQuorum(page: Page): Promise<void> {
  await page.getByText('leads, token').waitFor(patiently);
  await page.getByRole('button', { name: 'Kill n1' }).click();
  await expect.poll(() => page.getByText('no leader · 0 mailboxes').count(), patiently).toBe(2);
  await page.locator('[data-worker="w1"]').getByText('last known').waitFor();
}
