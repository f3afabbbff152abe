// Tests the viewer in Chromium, in the playground and with recordings. SYNOD_LONG adds Multi-Paxos, all lessons and a long recording.
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { lessons } from '../src/playground/consensus/lessons.js';
import type { RecordingFile } from '../src/recordings/load-recording.js';
import { expectAccessible } from './accessibility.js';
import { sampleRecording } from './sample-recording.js';
import { leaveAndForget, sharePage } from './shared-page.js';

const isLong = process.env.SYNOD_LONG !== undefined;
let page: Page;
let url: string;

sharePage(
  { reducedMotion: 'reduce', permissions: ['clipboard-read', 'clipboard-write'] },
  (opened, address) => {
    page = opened;
    url = address;
  },
);

const button = (name: string | RegExp) => page.getByRole('button', { name, exact: true }).first();
const click = (name: string | RegExp) => button(name).click();
const stepNumber = async () => Number(await page.getByRole('slider').inputValue());
const expectStep = (text: string | RegExp) => page.locator('.is-step').filter({ hasText: text }).waitFor();
const expectAlert = (text: string) => page.getByRole('alert').filter({ hasText: text }).waitFor();

async function open(fragment: string, device: 'desktop' | 'dark phone' = 'desktop'): Promise<void> {
  await leaveAndForget(page, url);
  await page.setViewportSize({ width: device === 'desktop' ? 1360 : 360, height: 900 });
  await page.emulateMedia({ colorScheme: device === 'desktop' ? 'light' : 'dark' });
  await page.goto(`${url}#${fragment}`);
  await page.locator('.travel').waitFor();
}

async function chooseFiles(files: readonly RecordingFile[]): Promise<void> {
  const [chooser] = await Promise.all([page.waitForEvent('filechooser'), click('Open files…')]);
  await chooser.setFiles(
    files.map(({ name, bytes }) => ({
      name,
      mimeType: 'application/octet-stream',
      buffer: Buffer.from(bytes),
    })),
  );
}

describe.each(isLong ? (['raft', 'paxos'] as const) : (['raft'] as const))('%s', (engine) => {
  const elected = `playground?engine=${engine}&script=0:campaign-n1`;

  it('moves with buttons, keys, the slider, values and messages', async () => {
    await open(elected);
    await expectStep(/n1 becomes leader.*§/);
    const start = await stepNumber();
    for (const [name, key, direction] of [
      ['Next step', 'ArrowRight', 1],
      ['Previous step', 'ArrowLeft', -1],
      ['Next event', 'Shift+ArrowRight', 1],
      ['Previous event', 'Shift+ArrowLeft', -1],
      ['First step', 'Home', -1],
      ['Last step', 'End', 1],
    ] as const) {
      await page.getByRole('slider').fill(`${start - 2}`);
      await click(name);
      const target = await stepNumber();
      expect(Math.sign(target - (start - 2))).toBe(direction);
      await page.getByRole('slider').fill(`${start - 2}`);
      await page.keyboard.press(key);
      expect(await stepNumber()).toBe(target);
    }
    await click('Leader');
    expect(await stepNumber()).toBe(start);
    await click('Cause');
    await expectStep(/votes for n1|promises ballot/);
    await click('Effect');
    expect(await stepNumber()).toBe(start);
  });

  it('filters and plays the steps', async () => {
    await open(elected);
    await page.getByLabel('Steps of').selectOption('n3');
    expect(await button(/^n3 receives “heartbeat”/).count()).toBe(0);
    await page.getByLabel('heartbeats').check();
    await click(/^n3 receives “heartbeat”/);
    await expectStep('n3 receives “heartbeat”');
    const start = await stepNumber();
    await page.getByLabel('Speed').selectOption('3');
    await click('Play');
    await expect.poll(stepNumber, { timeout: 30_000 }).toBeGreaterThan(start);
    await click('Stop');
    await button('Play').waitFor();
  });

  it('executes every action, and shares the run as a link', async () => {
    await open(`${elected}&step=50`);
    for (const [name, text] of [
      ['write n1', 'asked to write v1'],
      ['Delay', 'delays it'],
      ['Drop', 'drops it'],
      ['Next event', 'confirms the write of v1'],
      ['read n1', 'asked to read'],
      ['Next event', 'answers a read with v1'],
      ['pause n2', 'is paused'],
      ['resume n2', 'resumes'],
      ['crash n1', 'crashes'],
      ['restart n1', 'restarts'],
      ['campaign n3', 'start an election'],
      ['Cut link n2–n3', 'loses its link'],
      ['Cut link n2–n3', 'connected to n3 again'],
      ['Undo', 'loses its link'],
    ] as const) {
      await click(name);
      await expectStep(text);
    }
    await expectAccessible(page);
    await click('Copy link');
    await button('Copied').waitFor();
    const link = await page.evaluate(() => navigator.clipboard.readText());
    await page.waitForURL(({ href }) => href === link);
    // The link to the page itself keeps the run.
    await page.getByRole('link', { name: 'Playground' }).click();
    await expect.poll(() => page.evaluate(() => location.href), { timeout: 30_000 }).toBe(link);
    const shown = await page.locator('.viewer').textContent();
    await page.reload();
    expect(await page.locator('.viewer').textContent()).toBe(shown);
    await click(/v1, (not )?committed/);
    await expectStep('asked to write v1');
    await click(/^Remove crash n1/);
    await click(/^restart n1 at/);
    await expectStep('"restart" is skipped');
  });

  it('reports an invalid link, and changes the settings', async () => {
    await open('playground?script=5:explode-n1');
    await expectAlert('"explode-n1" is not an action');
    await page.getByLabel('Engine').selectOption(engine);
    await page.getByLabel('Cluster size').selectOption('5');
    await page.getByLabel('seed').fill('42');
    await page.getByLabel('election timeouts').uncheck();
    await page.waitForURL(new RegExp(`engine=${engine}&nodes=5&seed=42&timeouts=off`));
    await click('Free play');
    expect(await page.locator('[data-node]').count()).toBe(3);
    // On the line between n3 and n2, beside its button.
    await page.locator('.ring').click({ position: { x: 100, y: 218 } });
    await expectStep('n2 loses its link to n3');
  });

  const offered = lessons.filter(({ engines }) => engines.includes(engine));
  it.each(isLong ? offered : offered.slice(-1))(
    'shows the lesson $id on a phone',
    async ({ title, stages }) => {
      await open(elected, 'dark phone');
      await click(title);
      const sentences = stages.flatMap(({ say }) => say ?? []);
      for (const [index, sentence] of sentences.entries()) {
        if (index > 0) await button('Continue').press('Enter');
        expect(await page.locator('.is-lesson p').textContent()).toBe(sentence);
      }
      await click('Back');
      expect(await page.locator('.is-lesson p').textContent()).toBe(sentences.at(-2));
      await expectAccessible(page);
    },
  );

  it('opens recordings at their first difference, and explains why others cannot be opened', async () => {
    await open('recordings');
    await page.route(
      '**/v1/recording',
      (route) =>
        route.fulfill({
          status: 409,
          json: { error: { code: 'NOT_RECORDING', message: 'recording is off' } },
        }),
      { times: 1 },
    );
    await click('Fetch from the cluster');
    await expectAlert('recording is off');
    await page.locator('.drop-zone').evaluate((zone) => {
      const dataTransfer = new DataTransfer();
      dataTransfer.items.add(new File(['This is not a recording.'], 'notes.txt'));
      zone.dispatchEvent(new DragEvent('drop', { dataTransfer, bubbles: true }));
    });
    await expectAlert('notes.txt is damaged or is not a recording');
    await chooseFiles(sampleRecording(engine, { wrongHashFromIndex: 6 }));
    await expectAlert('n1 and n2 have different state hashes at index 6');
    await page.getByRole('slider').press('End');
    await click('Previous event');
    await expectStep('logs: the disk is full');
    await click('Go to the difference');
    await click('Leader');
    await click('Cause');
    await expectStep('the save is durable');
    await click('Cause');
    await expectStep(/votes for n1|promises ballot/);
    await click('Go to the difference');
    await expectStep('n2 has applied the log up to index 6');
    await expectAccessible(page);
  });

  it.runIf(isLong)(
    'stays responsive with several 100,000 steps (needs --long)',
    { timeout: 600_000 },
    async ({ annotate }) => {
      await open('recordings');
      const body = Buffer.concat(sampleRecording(engine, { writes: 20_000 }).map(({ bytes }) => bytes));
      await page.route('**/v1/recording', (route) => route.fulfill({ body }), { times: 2 });
      await click('Fetch from the cluster');
      await page.getByText('Replaying').waitFor();
      await click('Cancel');
      await page.getByText('Step through what the nodes did').waitFor();
      const session = await page.context().newCDPSession(page);
      await session.send('Performance.enable', { timeDomain: 'threadTicks' });
      const metric = async (wanted: string) =>
        (await session.send('Performance.getMetrics')).metrics.find(({ name }) => name === wanted)?.value ??
        Number.NaN;
      const load = async (name: string) => {
        await click(name);
        await page.getByText('No difference').waitFor({ timeout: 180_000 });
      };
      await load('Fetch from the cluster');
      const loadSeconds = await metric('TaskDuration');
      await page.getByRole('slider').press('End');
      for (let presses = 0; presses < 50; presses++) await page.keyboard.press('ArrowLeft');
      const stepMs = (((await metric('TaskDuration')) - loadSeconds) * 1000) / 50;
      await annotate(
        `${await stepNumber()} steps: ${loadSeconds} s to load, ${stepMs} ms per step, ${await metric('JSHeapUsedSize')} bytes of heap`,
      );
      expect(stepMs).toBeLessThan(100);
      await load('Earlier part');
      await expectStep('n1 becomes leader');
      await load('Latest part');
      expect(await button('Latest part').isDisabled()).toBe(true);
    },
  );
});
