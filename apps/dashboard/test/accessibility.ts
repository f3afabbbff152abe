// Checks a page with axe: the rules of WCAG 2.2 at level AA, and axe's best practices.
import axe from 'axe-core';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';

/** Asserts that the page has no serious violations, and does not scroll horizontally. */
export async function expectAccessible(page: Page): Promise<void> {
  await page.evaluate(() => scrollTo(0, 0));
  expect(await accessibilityProblems(page)).toEqual([]);
  expect(await page.evaluate(() => document.documentElement.scrollWidth - innerWidth)).toBe(0);
}

/** Returns the serious and critical violations, one line for each element: of all rules, or of those in `runOnly`. */
export async function accessibilityProblems(
  page: Page,
  runOnly?: readonly string[],
): Promise<readonly string[]> {
  // The content security policy would refuse a script element.
  await page.evaluate(axe.source);
  const options = {
    preload: false,
    resultTypes: ['violations'],
    ...(runOnly ? { runOnly } : { rules: { 'target-size': { enabled: true } } }),
  };
  const violations = await page.evaluate<axe.Result[]>(
    `axe.run(${JSON.stringify(options)}).then((result) => result.violations)`,
  );
  return violations
    .filter(({ impact }) => impact === 'serious' || impact === 'critical')
    .flatMap(({ id, nodes }) =>
      nodes.map(({ target, failureSummary }) => `${id} at ${target}: ${failureSummary}`),
    );
}
