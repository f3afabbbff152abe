// Injects faults through the controls of the page.
import type { Page } from 'playwright-core';

/** Drags a node of the network map to the partitioned side. */
export async function dragToSide(page: Page, id: string): Promise<void> {
  // Forced, because the lines of the map cover the target.
  await page
    .getByRole('button', { name: `Partition ${id}` })
    .dragTo(page.locator('.map-side'), { force: true });
}

/** Fills in and submits the form for faults. Without an amount, uses the one that the form suggests. */
export async function inject(
  page: Page,
  kind: string,
  nodes: readonly string[],
  amount?: number,
): Promise<void> {
  await page.getByLabel('Kind of fault').selectOption(kind);
  for (const [at, id] of nodes.entries())
    await page.getByLabel(at === 0 ? 'First node' : 'Second node').selectOption(id);
  if (amount !== undefined) await page.getByLabel('Amount').fill(String(amount));
  await page.getByRole('button', { name: 'Inject' }).click();
}
