// Tests the page with a real cluster, whose nodes are killed and restarted from the page.

import { cleanUp } from '@synod/testing/internal/processes';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { launchBrowser } from './browser.js';
import { dragToSide } from './page-actions.js';
import { type StartedCluster, startCluster } from './started-cluster.js';

const term = process.env.SYNOD_ENGINE === 'paxos' ? 'ballot' : 'term';

let browser: Browser;
let cluster: StartedCluster;
let page: Page;

beforeEach(async (context) => {
  if (browser !== undefined) return;
  browser = await launchBrowser(context);
  cluster = await startCluster();
  page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  page.setDefaultTimeout(30_000);
});

afterAll(async () => {
  await browser?.close();
  await cleanUp();
});

async function leader(): Promise<string> {
  const card = page.locator('[data-state="leader"]');
  await card.waitFor();
  return (await card.getAttribute('data-node')) ?? '';
}

function caughtUp(id: string): Promise<void> {
  return page.locator('[data-state="leader"] .peer', { hasText: id }).getByText('up to date').waitFor();
}

async function press(button: 'Put' | 'Get', key: string, value?: string): Promise<void> {
  await page.getByLabel('Key').fill(key);
  if (value !== undefined) await page.getByLabel('Value').fill(value);
  await page.getByRole('button', { name: button }).click();
}

describe('the dashboard of a real cluster', () => {
  it('shows three nodes, one of them as leader, with up-to-date logs', async () => {
    await page.goto(cluster.url);
    await page.getByText('3 of 3 nodes up').waitFor();
    await page.getByText('Live', { exact: true }).waitFor();
    const id = await leader();
    expect(await page.locator('[data-node]').count()).toBe(3);
    expect(await page.locator('[data-state="leader"]').count()).toBe(1);
    await page.getByText(`Leader ${id}, ${term}`).first().waitFor();
    const peers = page.locator('[data-state="leader"] .peer').filter({ hasText: 'up to date · replicate' });
    await peers.nth(1).waitFor();
    expect(await peers.count()).toBe(2);
    await page.getByText(`becomes leader of ${term}`).first().waitFor();
  });

  it('puts and gets a key, and shows its entry in the committed log', async () => {
    await press('Put', 'colour', 'green');
    await page.getByText('Put colour = green').waitFor();
    await page.getByText(/revision \d+ · answered by n\d/).waitFor();
    await press('Get', 'colour');
    await page.getByText('Got colour = green').waitFor();
    await page.locator('.is-log tbody').getByText('put "colour" = "green"').waitFor();
  });

  it('browses keys, live changes, the history of a key, leases and locks', async () => {
    const rowsOf = async (name: string) =>
      await page.getByRole('region', { name, exact: true }).locator('tbody tr').allInnerTexts();
    const expectRows = (name: string, ...rows: RegExp[]) =>
      expect
        .poll(() => rowsOf(name), { timeout: 30_000 })
        .toEqual(rows.map((row) => expect.stringMatching(row)));
    await page.getByRole('button', { name: 'Keys…' }).click();
    await expectRows('Keys', /colour\s+green/);
    await page.getByLabel('Prefix').fill('jobs/');
    await page.getByText('No key has this prefix.').waitFor();
    await page.getByText('Watching the keys').waitFor();

    const key = `${cluster.url}v1/kv/${encodeURIComponent('jobs/ü &')}`;
    await page.request.put(key, { data: '<b>queued' });
    await page.request.delete(key);
    await page.request.put(key, { data: 'done' });
    const { nodes } = await (await page.request.get(`${cluster.url}v1/cluster`)).json();
    await page.request.post(`${nodes[0].url}/v3/lease/grant`, { data: { ID: 0xabc, TTL: 600 } });
    await page.request.post(`${nodes[0].url}/v3/lock/lock`, { data: { name: btoa('deploy'), lease: 0xabc } });
    await expectRows('Keys', /jobs\/ü &\s+done/);
    await expectRows('Live changes', /done/, /deleted/, /<b>queued/);
    await expectRows('Leases', /abc\s+600\s+deploy\/abc/);

    await page.getByRole('button', { name: 'jobs/ü &' }).first().click();
    await expectRows('Versions', /done/, /deleted/, /<b>queued/);
    await page.getByRole('button', { name: 'Back' }).click();
    await page.getByRole('button', { name: 'Close' }).click();

    await page.getByRole('button', { name: 'Jobs…' }).click();
    await expectRows('Locks and elections', /deploy\s+lease abc/);
    await page.getByRole('button', { name: 'Close' }).click();
  });

  it('partitions the leader by dragging, and heals that with the keyboard', async () => {
    const isolated = await leader();
    await dragToSide(page, isolated);
    await page.locator(`[data-state="leader"]:not([data-node="${isolated}"])`).waitFor();
    await page.getByRole('button', { name: `Partition ${isolated}`, pressed: true }).press('Space');
    await page.locator(`[data-node="${isolated}"][data-state="follower"]`).waitFor();
    await caughtUp(isolated);
  });

  it('kills the leader and shows the new one, which still has the key', async () => {
    const killed = await leader();
    await page.getByRole('button', { name: `Kill ${killed}` }).click();
    await page.locator(`[data-node="${killed}"][data-state="down"]`).waitFor();
    await page.locator(`[data-state="leader"]:not([data-node="${killed}"])`).waitFor();
    expect(await page.locator('[data-state="leader"]').count()).toBe(1);
    await page.getByText('2 of 3 nodes up').waitFor();
    await press('Get', 'colour');
    await page.getByText('Got colour = green').waitFor();
    await press('Put', 'colour', 'blue');
    await page.getByText('Put colour = blue').waitFor();
  });

  it('restarts the killed node, which then catches up', async () => {
    const killed = (await page.locator('[data-state="down"]').getAttribute('data-node')) ?? '';
    await page.getByRole('button', { name: `Restart ${killed}` }).click();
    await page.locator(`[data-node="${killed}"][data-state="follower"]`).waitFor();
    await page.getByText('3 of 3 nodes up').waitFor();
    await caughtUp(killed);
    expect(await page.locator('[data-state="leader"]').count()).toBe(1);
  });

  it('fetches the recordings, and opens them at the last election', async () => {
    await page.getByRole('link', { name: 'Recordings' }).click();
    await page.getByRole('button', { name: 'Fetch from the cluster' }).click();
    await page.getByText(/No difference.*the replicas agree/).waitFor();
    expect(await page.locator('[data-node]').count()).toBe(3);
    expect(await page.locator('.is-step').textContent()).toContain('becomes leader');
    await page.getByRole('link', { name: 'Cluster' }).click();
    await page.getByText('3 of 3 nodes up').waitFor();
  });

  it('asks for a login once authentication is enabled, and then shows keys, log, members and events', async () => {
    const steps = {
      'user/add': { name: 'root', password: 'secret' },
      'user/grant': { user: 'root', role: 'root' },
      enable: {},
    };
    for (const [step, body] of Object.entries(steps))
      await fetch(new URL(`/v3/auth/${step}`, cluster.url), { method: 'POST', body: JSON.stringify(body) });
    await page.locator('.copy', { hasText: 'no access' }).nth(2).waitFor();
    await page.getByLabel('Password').fill('wrong');
    await page.getByRole('button', { name: 'Log in' }).click();
    await page.getByText('invalid user ID or password').waitFor();
    await page.getByLabel('Password').fill('secret');
    await page.getByRole('button', { name: 'Log in' }).click();
    await page.getByLabel('Password').waitFor({ state: 'detached' });
    await page.locator('.copy', { hasText: 'blue' }).nth(2).waitFor();
    await press('Put', 'as', 'root');
    await page.locator('.is-log tbody').getByText('put "as" = "root"').waitFor();
    await page.getByRole('button', { name: 'Members…' }).click();
    await page
      .getByRole('button', { name: /Make leader/ })
      .first()
      .click();
    await page.locator('.event').getByText('transfers leadership to').first().waitFor({ state: 'attached' });
  });
});
