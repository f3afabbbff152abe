// Checks a page with axe: the rules of WCAG 2.2 at level AA, and axe's best practices.
import axe from 'axe-core';
import type { Page } from 'playwright-core';

/** Returns the serious and critical violations, one line for each element. */
export async function accessibilityProblems(page: Page): Promise<readonly string[]> {
  // The content security policy would refuse a script element.
  await page.evaluate(axe.source);
  const options = {
    preload: false,
    resultTypes: ['violations'],
    rules: { 'target-size': { enabled: true } },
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
