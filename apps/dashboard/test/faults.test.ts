// Injects every fault from the page into a real cluster, and waits until the page shows what the nodes
// have measured. Takes minutes, so it needs SYNOD_LONG. With SYNOD_INCIDENTS_DIR, it saves a screenshot of each fault.
import * as path from 'node:path';
import { cleanUp } from '@synod/testing/internal/processes';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeEach, describe, expect, it } from 'vitest';
import { accessibilityProblems } from './accessibility.js';
import { launchBrowser } from './browser.js';
import { dragToSide, inject } from './page-actions.js';
import { type StartedCluster, startCluster } from './started-cluster.js';

let browser: Browser;
let cluster: StartedCluster;
let page: Page;
const engine = process.env.SYNOD_ENGINE ?? 'raft';
const errors: Error[] = [];

const button = (name: string) => page.getByRole('button', { name, exact: true });
const card = (id: string) => page.locator(`[data-node="${id}"]`);
const appears = (selector: string, hasText: string | RegExp = '') =>
  page.locator(selector, { hasText }).first().waitFor({ state: 'attached' });
const found = (code: string, id: string) => appears(`[data-finding="${code}"] b`, id);
const nodeWith = async (state: string) =>
  (await page.locator(`[data-state="${state}"]`).first().getAttribute('data-node')) ?? '';

describe.runIf(process.env.SYNOD_LONG)(`faults with ${engine} (needs --long)`, () => {
  beforeEach(async (context) => {
    if (browser !== undefined) return;
    browser = await launchBrowser(context);
    cluster = await startCluster();
    page = await browser.newPage({
      viewport: { width: 1440, height: 1100 },
      reducedMotion: 'reduce',
      hasTouch: true,
    });
    page.setDefaultTimeout(45_000);
    page.on('pageerror', (error) => errors.push(error));
    await page.goto(cluster.url);
    await page.getByLabel('steady traffic').check();
    await appears('[data-verdict="healthy"]');
  });

  afterEach(async ({ task }) => {
    if (page === undefined) return;
    const directory = process.env.SYNOD_INCIDENTS_DIR;
    if (directory)
      await page.screenshot({
        path: path.join(directory, `${engine}-${task.name.replace(/\W+/g, '-')}.png`),
      });
    if (await button('Heal all').isEnabled()) await button('Heal all').click();
    await appears('[data-verdict="healthy"], [data-verdict="recovered"]').catch(async (cause: unknown) => {
      throw new Error(`the cluster is not healthy: ${await page.locator('.verdict').allTextContents()}`, {
        cause,
      });
    });
    await appears('[data-history="linearizable"]');
    expect(errors.splice(0)).toEqual([]);
  });

  afterAll(async () => {
    await browser?.close();
    await cleanUp();
  });

  it('paused leader', async () => {
    const id = await nodeWith('leader');
    await button(`Pause ${id}`).click();
    await appears(`[data-node="${id}"][data-state="paused"]`);
    await found('PROCESS_PAUSED', id);
    await appears(`[data-state="leader"]:not([data-node="${id}"])`);
    await button(`Resume ${id}`).click();
    await found('EVENT_LOOP_SLOW', id);
  });

  it('slow link', async () => {
    await inject(page, 'Slow link', ['n1', 'n2']);
    await found('LINK_SLOW', 'n1 and n2');
    await appears('[data-link="n1–n2"]', /[2-9]\d\d ms/);
    await button('Heal: link n1–n2 delayed by 100 ms').click();
    await appears('.event', 'heals a fault: link n1–n2');
  });

  it('lossy link', async () => {
    // With more loss, the link is down most of the time, and the page shows that instead.
    await inject(page, 'Lossy link', ['n1', 'n3'], 40);
    await appears('[data-link="n1–n3"]', '% loss');
  });

  it('cut links', async () => {
    await inject(page, 'Cut link', ['n1', 'n2']);
    await inject(page, 'Cut one way', ['n3', 'n2']);
    await appears('[data-link="n1–n2"]', 'no link');
    await appears('[data-link="n2–n3"]', 'no link');
    await appears('[data-link="n1–n3"]', ' ms');
    await appears('[data-finding] b', 'n2');
  });

  it('disks and clock', async () => {
    await inject(page, 'Slow disk', ['n1']);
    await inject(page, 'Clock skew', ['n2']);
    await found('DISK_SLOW', 'n1');
    await appears('[data-chart="Disk sync"] li', /n1 [2-9]\d\d ms/);
    await found('NODES_DIFFER', 'n2');
    await inject(page, 'Full disk', ['n3']);
    await found('DISK_FULL', 'n3');
    await card('n3').getByText('The disk is full').waitFor();
    // The events of n2 are sorted by the gateway's clock.
    expect(
      Date.parse((await page.locator('.event time').first().getAttribute('datetime')) ?? ''),
    ).toBeLessThan(Date.now());
    await page.locator('.answers summary').click();
    await page.locator('[data-finding="DISK_FULL"] summary').click();
    for (const colorScheme of ['dark', 'light'] as const) {
      await page.emulateMedia({ colorScheme });
      expect(await accessibilityProblems(page)).toEqual([]);
    }
    await page.locator('.answers summary').click();
  });

  it('lost majority', async () => {
    await button('Kill n1').click();
    await button('Partition n2').tap();
    await found('NODE_DOWN', 'n1');
    await appears('[data-verdict="unavailable"]');
    await appears('.shares li', /n1.*Marked unhealthy/);
    expect(await accessibilityProblems(page)).toEqual([]);
    await button('Restart n1').click();
    await appears('[data-verdict="degraded"]');
    await appears('[data-link="n1–n3"]', ' ms');
    await appears('[data-link="n1–n2"]', 'no link');
  });

  it('stale reads in a partition, and a reload', async () => {
    const id = await nodeWith('follower');
    await dragToSide(page, id);
    await page.getByLabel('with stale reads').check();
    await appears('.is-violation', 'which no order of the operations explains');
    await appears('[data-chart="Lag"] li', new RegExp(`${id} [1-9]\\d`));
    const points = async () => Number(await page.locator('[data-chart="Lag"]').getAttribute('data-points'));
    const before = await points();
    await page.reload();
    expect(await points()).toBeGreaterThanOrEqual(before);
    // A drag misses the map if a finding above it appears or ends meanwhile.
    const dragBack = async () => {
      await button(`Partition ${id}`).dragTo(page.locator('.map'), { force: true });
      return await page.locator('.map-side').textContent();
    };
    await expect.poll(dragBack, { interval: 2000 }).toContain('Drag a node');
    await page.getByLabel('steady traffic').check();
  });

  it('charts, balancer and dialogs', async () => {
    await page.getByLabel('Time span').selectOption('last 5 minutes');
    await page.locator('[data-chart="Lag"] .u-over').hover();
    await appears('[data-chart="Latency"] figcaption', /at \d\d:/);
    await page.getByLabel('load balancing of reads').selectOption('least-request');
    await appears('.event', 'balances reads with least-request');
    await appears('.shares li', /n2[1-9]\d* %/);
    for (const name of ['Members', 'Keys']) {
      await page.getByRole('button', { name }).click();
      await appears('dialog tbody tr');
      expect(await accessibilityProblems(page)).toEqual([]);
      await page.keyboard.press('Escape');
    }
  });
});
