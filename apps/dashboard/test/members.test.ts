// Changes the members of a real cluster from the page, with the keyboard.

import { cleanUp } from '@synod/testing/internal/processes';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { launchBrowser } from './browser.js';
import { type StartedCluster, startCluster } from './started-cluster.js';

let browser: Browser;
let cluster: StartedCluster;
let page: Page;

beforeEach(async (context) => {
  if (browser !== undefined) return;
  browser = await launchBrowser(context);
  cluster = await startCluster();
  page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  page.setDefaultTimeout(30_000);
  await page.goto(cluster.url);
});

afterAll(async () => {
  await browser?.close();
  await cleanUp();
});

const rows = (role: string) => page.locator(`.members tr:has(td:text-is("${role}"))`);
const row = (id: string, role: string) => rows(role).filter({ has: page.getByText(id, { exact: true }) });
const focused = () => page.locator(':focus').textContent();
const progress = () => page.locator('.members + [role="status"]').textContent();

async function press(name: string, ...keys: readonly string[]): Promise<void> {
  await page.getByRole('button', { name, exact: true, disabled: false }).press('Enter');
  for (const key of keys) await page.keyboard.press(key);
}

async function add(id: string, address: string): Promise<void> {
  await page.getByLabel('Node id').fill(id);
  await page.getByLabel('Address for peers').fill(address);
  await page.keyboard.press('Enter');
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

describe('the members dialog', () => {
  it('lists roles and addresses, and transfers the leadership', async () => {
    await press('Members…');
    const id = (await rows('voter').locator('b').first().textContent()) ?? '';
    expect(await row(id, 'voter').textContent()).toMatch(/voter.*ws:\/\/127\S+http:\/\/127/s);
    await press(`Make leader ${id}`);
    await row(id, 'leader').waitFor();
    await page.locator(`[data-node="${id}"][data-state="leader"]`).waitFor();
  });

  it('adds a learner, but not with the id of a member or an invalid address', async () => {
    await add('n1', 'ws://127.0.0.1:1');
    expect(await page.locator('input:invalid').count()).toBe(1);
    await add('absent', 'nonsense');
    await page.getByText(/INVALID_ARGUMENT: .*nonsense/).waitFor();
    await add('absent', 'ws://127.0.0.1:1');
    await row('absent', 'learner').waitFor();
  });

  it('leaves the focus on a button that stays', async () => {
    await page.getByLabel('Node id').fill('other');
    await page.getByLabel('Address for peers').fill('invalid');
    await press('Add learner');
    await page.getByText(/INVALID_ARGUMENT: .*invalid/).waitFor();
    expect(await focused()).toBe('Add learner');
  });

  it('shows what a promotion waits for, and stops waiting', async () => {
    // The leader answers after three quarters of the time limit. A short limit would leave no time for a busy machine.
    await press('Promote absent');
    await expect.poll(progress, { timeout: 30_000 }).toContain('Waiting: not connected yet: absent');
    expect(await focused()).toBe('Promote');
    await press('Stop waiting');
    await expect.poll(progress, { timeout: 30_000 }).toContain('Stopped. The voters have not changed.');
  });

  it('removes a member only after a confirmation for the current members', async () => {
    await press('Remove n1');
    await page.getByText('will have 2 voters and tolerate 0 failures').waitFor();
    expect(await focused()).toBe('Cancel');
    await page.keyboard.press('Escape');
    await page.getByText('Remove n1?').waitFor({ state: 'detached' });
    expect(await focused()).toBe('Remove');

    await press('Remove absent', 'Tab');
    await cluster.join('n4');
    await row('n4', 'learner').waitFor();
    await page.keyboard.press('Enter');
    await page.getByText('CONFLICT: the members have changed').waitFor();
    await page.getByText('Remove absent?').waitFor({ state: 'detached' });

    await press('Remove absent', 'Tab', 'Enter');
    await expect.poll(focused, { timeout: 30_000 }).toContain('absent was removed.');
    expect(await page.locator('.members td b').allInnerTexts()).toEqual(['n1', 'n2', 'n3', 'n4']);
  });

  it('replaces the leader, whose card and process then end', async () => {
    const id = await rows('leader').locator('b').textContent();
    const { pid } = await (await fetch(`${cluster.url}v1/status?node=${id}`)).json();
    await press(`Replace ${id}`, 'Tab', 'Tab', 'Enter');
    await page.getByText(`n4 has replaced ${id}. The demo stops ${id}.`).waitFor();
    await page.locator(`[data-node="${id}"]`).waitFor({ state: 'detached' });
    await page.getByText(/Leader .* 3 of 3 nodes up/).waitFor();
    await expect.poll(() => isRunning(pid), { timeout: 30_000 }).toBe(false);
    // The gateway has not started n4, so it cannot kill it.
    expect(await page.locator('[data-node="n4"] .toolbar button').count()).toBe(0);
  });

  it('promotes a node that has joined', async () => {
    await cluster.join('n5');
    await press('Promote n5');
    await page.getByText('n5 is now a voter.').waitFor();
    await page.locator('[data-node="n5"][data-state="follower"]').waitFor();
  });

  it('fits a width of 360 pixels, and closes on Escape', async () => {
    await page.setViewportSize({ width: 360, height: 800 });
    expect(await page.getByRole('dialog').evaluate((box) => box.scrollWidth - box.clientWidth)).toBe(0);
    await page.keyboard.press('Escape');
    expect(await focused()).toBe('Members…');
  });
});
