// One page for all tests of a file, served by a gateway without a cluster.
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, afterEach, beforeEach, expect } from 'vitest';
import { launchBrowser } from './browser.js';
import { FakeGateway } from './fake-gateway.js';

/** Leaves the current page, and makes the tab forget the scene of the playground. */
export async function leaveAndForget(page: Page, url: string): Promise<void> {
  await page.goto(`${url}synod.svg`);
  await page.evaluate(() => sessionStorage.clear());
}

/**
 * Opens a page before the first test of the file, and closes it after the last. A test fails if the page throws an error
 * or violates its content security policy.
 *
 * @param onOpen - Called with the empty page and the address of the dashboard.
 */
export function sharePage(options: BrowserContextOptions, onOpen: (page: Page, url: string) => void): void {
  const gateway = new FakeGateway();
  const errors: string[] = [];
  let browser: Browser | undefined;

  beforeEach(async (context) => {
    if (browser !== undefined) return;
    browser = await launchBrowser(context);
    const page = await browser.newPage(options);
    page.on('pageerror', ({ message }) => errors.push(message));
    page.on('console', (line) => line.text().includes('Content Security Policy') && errors.push(line.text()));
    await page.addInitScript(() =>
      addEventListener('securitypolicyviolation', ({ blockedURI }) =>
        reportError(new Error(`blocked ${blockedURI}`)),
      ),
    );
    onOpen(page, await gateway.start());
  });

  afterEach(() => expect(errors.splice(0)).toEqual([]));

  afterAll(async () => {
    await browser?.close();
    await gateway.stop();
  });
}
