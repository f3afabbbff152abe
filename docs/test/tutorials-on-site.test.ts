/** Follows every tutorial on the built site in Chromium, with only the code that its Copy buttons give. */
import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { cleanUp, Subprocess, skipWithout } from '@synod/testing/internal/processes';
import { afterEach, expect, it, onTestFinished, type TestContext } from 'vitest';
import { launchBrowser } from '../../apps/dashboard/test/browser.js';
import { followSteps, stepsOf } from './tutorial-runner.js';

const pathOf = (relative: string) => fileURLToPath(new URL(relative, import.meta.url));
const [, section = ''] = readFileSync(pathOf('../guide/README.md'), 'utf8').split(/^## /m);
const tutorials = section.match(/(?<=\(\.\/)(?!getting-started)[\w-]+/g) ?? [];

afterEach(cleanUp);

/** Clicks the button of each code block. `replaced` has the lines of a change that the page shows as old. */
async function copyBlocks(test: TestContext, name: string) {
  if (!existsSync(pathOf('../.vitepress/dist'))) skipWithout(test, 'the built site (npm test -- docs)');
  const browser = await launchBrowser(test);
  onTestFinished(() => browser.close());
  const server = new Subprocess([process.execPath, pathOf('../serve-site.js')]);
  const page = await browser.newPage({ permissions: ['clipboard-read', 'clipboard-write'] });
  await page.goto(`${(await server.printed(/at (http:\S+)\//))[1]}/guide/${name}`);
  // Until Vue has started, the buttons do nothing.
  await page.locator('.VPSwitchAppearance[title*="Switch"]').first().waitFor();
  for (const summary of await page.locator('main summary').all()) await summary.click();
  const blocks = [];
  for (const block of await page.locator('main div[class*="language-"]').all()) {
    await block.locator('button.copy').dispatchEvent('click');
    await block.locator('button.copied').waitFor({ state: 'attached' });
    const oldLines = await block.locator('.line:not(.add)').allTextContents();
    blocks.push({
      code: `${await page.evaluate('navigator.clipboard.readText()')}\n`,
      replaced: `${oldLines.join('\n')}\n`,
    });
  }
  await browser.close();
  return blocks;
}

it('finds the tutorials', () => {
  expect(tutorials.length).toBeGreaterThanOrEqual(5);
});

it.for(tutorials)('%s works by copy and paste', { timeout: 300_000 }, async (name, test) => {
  const blocks = await copyBlocks(test, name);
  // The instructions between the blocks come from the Markdown, whose comments say which output varies.
  const steps = await stepsOf(`docs/guide/${name}.md`);
  expect(blocks).toHaveLength(steps.filter(({ code }) => code !== '').length);
  await followSteps(
    steps.map(({ text, language }, at) => {
      const { code = '', replaced = '' } = blocks[at] ?? {};
      return language === 'diff' ? { text, language, code, replaced } : { text, language, code };
    }),
  );
});
