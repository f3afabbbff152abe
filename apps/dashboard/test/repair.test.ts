// Tests with real clusters that the banner tells the present: during an outage, after its repair, and on a lossy link.
import { cleanUp } from '@synod/testing/internal/processes';
import type { Page } from 'playwright-core';
import { describe, expect, it, onTestFinished, type TestContext } from 'vitest';
import type { ExplainDocument } from '../src/gateway/documents.js';
import { launchBrowser } from './browser.js';
import { clippedTexts } from './clipped-text.js';
import { inject } from './page-actions.js';
import { startCluster } from './started-cluster.js';

const patiently = { timeout: 90_000, interval: 250 };

async function openDemo(context: TestContext, engine: string): Promise<Page> {
  const browser = await launchBrowser(context);
  onTestFinished(() => browser.close().then(cleanUp));
  const { url } = await startCluster(`--engine=${engine}`, '--workers=1');
  const page = await browser.newPage({ viewport: { width: 390, height: 850 } });
  page.setDefaultTimeout(patiently.timeout);
  await page.goto(url);
  await page.locator('.verdict.tone-good').waitFor();
  return page;
}

const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const headlines = (page: Page) => page.locator('[data-finding] summary b').allTextContents();
const diagnosisOf = async (page: Page): Promise<ExplainDocument> =>
  (await fetch(new URL('v1/explain', page.url()))).json();

describe.for(['raft', 'paxos'])('with %s', { timeout: 240_000 }, (engine) => {
  it('reports a link that keeps breaking after an outage, and is green after the repair', async (context) => {
    const page = await openDemo(context, engine);
    for (const id of ['n2', 'n3']) await press(page, `Kill ${id}`);
    await page.locator('[data-verdict="unavailable"]').waitFor();
    await press(page, 'Put');
    await page.locator('.outcome.is-problem').waitFor();
    await expect.poll(() => clippedTexts(page)).toEqual([]);
    for (const id of ['n2', 'n3']) await press(page, `Restart ${id}`);
    await page.getByText('3 of 3 nodes up').waitFor();
    // The number of rounds that this takes depends on their pace.
    while (!(await diagnosisOf(page)).summary.includes('keep breaking')) {
      await press(page, 'Cut off n1');
      await page.locator('[data-link="n1–n2"]').getByText('no link').waitFor();
      await page.locator('.verdict.tone-bad').getByText('n1 is cut off').waitFor();
      await press(page, 'Reconnect n1');
      await expect.poll(() => page.getByText('no link').count(), patiently).toBe(0);
    }
    // diagnose.test.ts asserts the delay, in virtual time.
    await page.locator('.verdict.tone-good').waitFor();
    const { history } = await diagnosisOf(page);
    expect(history.map(({ fact }) => fact).join()).toContain('lost its connection');
    expect((await headlines(page)).join()).not.toMatch(/[A-Z]_[A-Z]|…/);
  });

  it.runIf(process.env.SYNOD_LONG)('names the loss of a lossy link (needs --long)', async (context) => {
    const page = await openDemo(context, engine);
    await inject(page, 'Lossy link', ['n1', 'n2']);
    await expect
      .poll(() => headlines(page), patiently)
      .toContain('The network between n1 and n2 seems to lose packets.');
    await press(page, 'Heal all');
    await page.locator('.verdict.tone-good').waitFor();
  });
});

it('shows a refused partition beside its button, and does not take it for a failed request', async (context) => {
  const page = await openDemo(context, 'raft');
  for (const id of ['n1', 'n2']) {
    await press(page, `Cut off ${id}`);
    await page.getByRole('button', { name: `Reconnect ${id}` }).waitFor();
  }
  await press(page, 'Cut off n3');
  await page.locator('[data-node="n3"]').getByRole('alert').getByText('all nodes on one side').waitFor();
  expect(JSON.stringify(await diagnosisOf(page))).not.toContain('INVALID_ARGUMENT');
});
