/** Lets a test own a part of a guide: a table that is made from the source, or the output of a command. */
import { readFileSync, writeFileSync } from 'node:fs';
import { expect } from 'vitest';

/**
 * Expects `markdown` between the lines `<!-- generated NAME -->` and `<!-- end generated -->` of a page, whose path is
 * relative to `docs/guide`. With `vitest -u`, writes it there.
 */
export function expectGeneratedPart(guide: string, name: string, markdown: string): void {
  const file = new URL(`../docs/guide/${guide}`, import.meta.url);
  const page = readFileSync(file, 'utf8');
  const part = new RegExp(`(?<=^<!-- generated ${name} -->\n)[^]*?(?=^<!-- end generated -->$)`, 'm');
  const [shown] = part.exec(page) ?? [];
  if (shown === undefined) throw new Error(`${guide} has no generated part called ${name}`);

  const wanted = `\n${markdown.trimEnd()}\n\n`;
  const updates = expect.getState().snapshotState.snapshotUpdateState === 'all';
  if (!updates) {
    expect(shown, `the part ${name} of ${guide}, which vitest -u updates`).toBe(wanted);
  } else if (shown !== wanted) {
    const updated = page.replace(part, () => wanted);
    writeFileSync(file, updated);
  }
}
