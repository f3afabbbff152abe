/** Checks that the tests and scenarios named in `docs/contributing/raft-features.md` exist. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';

const page = readFileSync(new URL('../../../docs/contributing/raft-features.md', import.meta.url), 'utf8');
const stories = readdirSync(fileURLToPath(new URL('./scenarios/', import.meta.url)));

/** Returns the cells of the table under a heading, without the header row. */
function tableUnder(heading: string): readonly (readonly string[])[] {
  const section = page.split(/^## /m).find((part) => part.startsWith(`${heading}\n`)) ?? '';
  const rows = section.split('\n').filter((line) => line.startsWith('| '));
  return rows.slice(2).map((row) =>
    row
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
}

/** Returns the names in backquotes. */
function named(cell: string): readonly string[] {
  return [...cell.matchAll(/`([^`]+)`/g)].map(([, name = '']) => name);
}

/** Reads a test file of this or another package by its name on the page. */
function testNamed(name: string, packageName = '@synod/raft'): string {
  const folder = `../../${packageName.replace('@synod/', '')}`;
  const places = ['test', 'src'].map(
    (place) => new URL(`${folder}/${place}/${name}.test.ts`, import.meta.url),
  );
  const found = places.find((place) => existsSync(place));
  if (found === undefined) throw new Error(`${packageName} has no test ${name}`);
  return readFileSync(found, 'utf8');
}

interface TestReference {
  readonly packageName: string | undefined;
  readonly name: string;
}

/** Parses the references in a cell such as "`a`, `b`; `@synod/node`: `c`". */
function referencesIn(cell: string): readonly TestReference[] {
  return cell.split(';').flatMap((part): TestReference[] => {
    const names = named(part);
    const packageName = names.find((name) => name.startsWith('@'));
    return names.filter((name) => name !== packageName).map((name) => ({ packageName, name }));
  });
}

describe('feature page', () => {
  const features = tableUnder('Features');

  it('has a table', () => {
    expect(features.length).toBeGreaterThan(30);
  });

  it.each(features)(
    '%s: its tests and scenarios exist',
    (_feature, _option, _source, tests = '', told = '') => {
      const references = referencesIn(tests);
      expect(references.length, 'a feature without a test').toBeGreaterThan(0);
      for (const { packageName, name } of references) testNamed(name, packageName);
      for (const story of named(told))
        expect(
          stories.some((file) => file.startsWith(story)),
          story,
        ).toBe(true);
    },
  );

  it('lists all scenarios', () => {
    const told = features.flatMap(([, , , , cell = '']) => named(cell));
    expect(
      stories.filter((file) => file.endsWith('.txt') && !told.some((story) => file.startsWith(story))),
    ).toEqual([]);
  });
});

describe('bugs of other implementations', () => {
  it.each(tableUnder('Bugs in other implementations'))(
    '%s: the tests that detect it exist',
    (_mistake, _where, tests = '') => {
      let packageName: string | undefined;
      for (const part of tests.split(/; (?=`)/)) {
        const [first = '', second] = named(part);
        if (first.startsWith('@')) packageName = first;
        const name = first.startsWith('@') ? (second ?? '') : first;
        const titles = part.slice(part.lastIndexOf('`') + 1).replace(/^:/, '');
        const text = testNamed(name, first.startsWith('@') ? packageName : undefined);
        for (const title of titles.split('; ')) expect(text).toContain(title.trim());
      }
    },
  );
});
