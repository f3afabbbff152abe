// Uses the controls of the page.
import type { Locator, Page } from 'playwright-core';

/** Presses a button with the keyboard. Returns whether it is still on the page afterwards, but without the focus. */
export async function losesFocus(button: Locator): Promise<boolean> {
  const element = await button.evaluateHandle((each) => each);
  await element.press('Enter');
  return element.evaluate(async (pressed) => {
    // The browser takes the focus from a disabled button only when it draws the page.
    for (let frame = 0; frame < 2; frame++) await new Promise(requestAnimationFrame);
    return pressed.isConnected && document.activeElement !== pressed;
  });
}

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
