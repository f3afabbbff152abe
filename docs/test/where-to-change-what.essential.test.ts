/** The guide "Where to change what" names files: each must exist. */
import { existsSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const root = new URL('../../', import.meta.url);
const guide = readFileSync(new URL('docs/contributing/where-to-change-what.md', root), 'utf8');

it('every file and folder that the guide names exists', () => {
  const paths = [...guide.matchAll(/`((?:apps|packages)\/[^`]+)`/g)].map(([, path = '']) => path);
  expect(paths.length).toBeGreaterThan(20);
  expect(paths.filter((path) => !existsSync(new URL(path, root)))).toEqual([]);
});
