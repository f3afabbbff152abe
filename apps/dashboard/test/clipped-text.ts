// Finds text that a user can neither see nor open.
import type { Page } from 'playwright-core';

/**
 * Returns the texts that overflow a box which hides its overflow. A text is exempt if its own button opens it, or if it
 * is a step of the viewer, which shows its sentences when it is pressed.
 */
export function clippedTexts(page: Page): Promise<readonly string[]> {
  return page.locator('main *, dialog *').evaluateAll((all) =>
    all
      .filter((element) => {
        const { overflowX, overflowY, contain, webkitLineClamp } = getComputedStyle(element);
        // A clamp hides whole lines. A few pixels come from a font that is higher than its line.
        const overhang = webkitLineClamp === 'none' ? 1 : 5;
        const hides = (overflow: string) =>
          overflow === 'hidden' || (overflow === 'visible' && contain === 'strict');
        const isClipped =
          (hides(overflowX) && element.scrollWidth > element.clientWidth + 1) ||
          (hides(overflowY) && element.scrollHeight > element.clientHeight + overhang);
        const canBeOpened = element.closest('.whole-text:has(.text-opener), .sequence button') !== null;
        return (
          isClipped && !canBeOpened && !element.closest('.visually-hidden') && element.textContent?.trim()
        );
      })
      .map((element) => `${element.className}: ${element.textContent?.slice(0, 80)}`),
  );
}
