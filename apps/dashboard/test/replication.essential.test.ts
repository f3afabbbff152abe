// Tests the nodes' copies of a key with real clusters: what a visitor sees, and that reading them has no side effects.
import { cleanUp } from '@synod/testing/internal/processes';
import type { Locator, Page } from 'playwright-core';
import { expect, it, onTestFinished, type TestContext } from 'vitest';
import type { ClusterDocument, ExplainDocument } from '../src/gateway/documents.js';
import { launchBrowser } from './browser.js';
import { startCluster } from './started-cluster.js';

const patiently = { timeout: 60_000 };
const viewport = { width: 1366, height: 768 };

it.for(['raft', 'paxos'])(
  'shows a write, a partition and its healing on one screen, with %s',
  async (engine, context) => {
    const page = await openDemo(context, `--engine=${engine}`, '--workers=1');
    await put(page, 'teal');
    await expectCopies(page, () => 'teal');

    const leader = await page.locator('[data-state="leader"]').first().getAttribute('data-node');
    await press(page, `Cut off ${leader}`);
    await page.locator(`[data-state="leader"]:not([data-node="${leader}"])`).first().waitFor();
    await page.getByRole('button', { name: `Partition ${leader}`, pressed: true }).waitFor();
    await put(page, 'orange');
    await expectCopies(page, (id) => (id === leader ? 'teal out of date' : 'orange'));

    await press(page, `Reconnect ${leader}`);
    await expectCopies(page, () => 'orange');
    await press(page, 'Round robin');

    const log = page.locator('.is-log tbody');
    await log.getByText('put "colour" = "orange"').first().waitFor();
    expect(await log.textContent()).not.toMatch(/lease|transaction|condition|\//);
    await page.getByLabel('show leases and bookkeeping').check();
    await log.getByText('"synod/').first().waitFor();
  },
);

it('reads the copies without affecting the balancer or the diagnosis, also during faults', async (context) => {
  const page = await openDemo(context);
  const get = async (path: string) => (await fetch(new URL(path, page.url()))).json();
  await expectCopies(page, () => 'not set');
  // The page does not learn of the faults, as in the moment before its next poll. So it keeps asking all nodes.
  const healthy = await get('v1/cluster');
  await page.route('**/v1/cluster', (route) => route.fulfill({ json: healthy }));
  for (const fault of ['Cut off n1', 'Pause n2', 'Kill n3']) {
    const injected = page.waitForResponse(/v1\/faults/);
    await press(page, fault);
    await injected;
  }
  await expectCopies(page, (id) => (id === 'n1' ? 'not set' : 'not set last known'));
  // The diagnosis reports a failure that has occurred three times.
  for (let round = 0; round < 3; round++) await page.waitForResponse(/stale&node=n3/);

  const { nodes, gateway }: ClusterDocument = await get('v1/cluster');
  expect(gateway.requests).toEqual({ reads: 0, writes: 0, retries: 0, failed: 0 });
  expect(Object.entries(gateway.refusals).filter(([, count]) => count > 0)).toEqual([]);
  for (const node of nodes)
    expect(node).toMatchObject({ picks: 0, status: { signals: { traffic: { refusals: [], loads: [] } } } });
  const { findings }: ExplainDocument = await get('v1/explain');
  expect(findings.filter(({ code }) => /REQUESTS|CLIENTS/.test(code))).toEqual([]);
  await page.getByText('No client has read through this gateway').waitFor();
});

async function openDemo(context: TestContext, ...flags: readonly string[]): Promise<Page> {
  const browser = await launchBrowser(context);
  onTestFinished(() => browser.close().then(cleanUp));
  const { url } = await startCluster(...flags);
  const page = await browser.newPage({ viewport });
  page.setDefaultTimeout(patiently.timeout);
  await page.goto(url);
  return page;
}

/** Repeats the put until it succeeds, because a busy machine can cause an election at any time. */
async function put(page: Page, value: string): Promise<void> {
  await page.getByLabel('Value').fill(value);
  const attempt = async () => {
    await press(page, 'Put');
    return await page.locator('.request-result[aria-busy="false"]').textContent();
  };
  await expect.poll(attempt, patiently).toContain(`Put colour = ${value}`);
}

async function press(page: Page, name: string): Promise<void> {
  const button = page.getByRole('button', { name, exact: true });
  await expectOnFirstScreen(button);
  await button.click();
}

async function expectCopies(page: Page, copyOf: (id: string) => string): Promise<void> {
  const shown = async () => (await page.locator('.copy').allTextContents()).map((text) => text.trim());
  await expect.poll(shown, patiently).toEqual(['n1', 'n2', 'n3'].map((id) => `colour: ${copyOf(id)}`));
  for (const part of await page.locator('.is-try, .nodes, .strategies').all())
    await expectOnFirstScreen(part);
}

async function expectOnFirstScreen(part: Locator): Promise<void> {
  const { bottom, right, scrolled } = await part.evaluate((element) => ({
    ...element.getBoundingClientRect().toJSON(),
    scrolled: scrollY,
  }));
  expect(scrolled).toBe(0);
  expect(bottom).toBeLessThanOrEqual(viewport.height);
  expect(right).toBeLessThanOrEqual(viewport.width);
}
