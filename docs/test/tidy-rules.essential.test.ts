/**
 * Plants a violation of each rule of `.config/tidy.mjs` in a small project. The rules read TypeScript's syntax trees
 * without types, so a change of that API can disable one silently.
 */
import { cp, mkdir, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { cleanUp, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, beforeAll, expect, it } from 'vitest';

const root = fileURLToPath(new URL('../..', import.meta.url));
const manifest = JSON.stringify({
  name: 'other',
  version: '0.0.0',
  exports: { '.': { default: { types: 'a' } } },
});

/** A file, its text, and a part of each message that it must cause. */
const violations = [
  ['docs/utils.md', '', ['the file name does not say']],
  ['docs/path.md', ['', 'home', 'ada'].join('/'), ['an absolute path']],
  ['docs/host.md', ['registry', 'npmjs', 'org'].join('.'), ['a registry host']],
  ['docs/link.md', '[a](./absent.md) [b](#absent)', ['./absent.md has no target', '#absent has no target']],
  ['docs/syntax.md', '::: tip', ['only VitePress']],
  ['docs/copy.md', '<!-- copy ../package.json -->\n```\nold\n```', ['differs from']],
  ['docs/marker.md', '<!-- copy ../package.json -->\n', ['must follow the marker']],
  ['docs/import.md', "import { a } from '@a/b/c';\n`npm install @a/bc`", ['must say "npm install @a/b"']],
  ['docs/cell.md', '| One. Two. Three |', ['three sentences']],
  ['docs/timing.md', 'It takes 1.5 µs or 1,500 ns.', ['1.5 µs is written by hand', '1,500 ns is written']],
  ['docs/diary.md', 'Measured at commit 0123abcd.', ['cites no commit']],
  ['docs/guide/README.md', '', ['has no link to docs/guide/unlisted.md']],
  ['.config/README.md', '', ['has no line about tidy.mjs']],
  ['package.json', '{"engines":{"node":">=26"},"dependencies":{}}', ['must equal those of']],
  ['packages/raft/src/index.ts', 'export {};', ['@packageDocumentation']],
  ['packages/raft/src/parameter.ts', '/**\n * @param id - The id.\n */', ['only repeats the name']],
  ['packages/raft/src/option.ts', 'interface AOptions { a?: number }', ['add "| undefined"']],
  ['packages/raft/src/limit.ts', 'type ALimits = { a?: 1 | 2 };', ['add "| undefined"']],
  ['packages/raft/src/async.ts', 'async function a() {}', ['promises are not allowed']],
  ['packages/raft/src/await.ts', 'export const a = await 1;', ['promises are not allowed']],
  ['packages/raft/src/loop.ts', 'export {};\nfor await (const a of []);', ['promises are not allowed']],
  ['packages/raft/src/promise.ts', 'Promise.resolve();', ['promises are not allowed']],
  ['packages/etcd-server/src/kv/promise.ts', 'new Promise(a);', ['promises are not allowed']],
  ['packages/synod/src/part.ts', 'createRaftEngine();', ['call openInternalNode']],
  ['packages/synod/src/mode.ts', "import { open } from 'node:fs';\nopen(a, 'w');", ['needs a mode']],
  ['packages/node/src/clock.ts', 'Date.now(), Math.random();', ['uses Date', 'uses Math.random']],
  ['packages/node/src/timer.ts', "import { a } from 'node:timers';", ['uses node:timers']],
  [
    'packages/raft/package.json',
    manifest,
    [
      'must be @synod/raft',
      'the first version',
      'needs "type"',
      'needs "engines"',
      'must have the conditions',
      '"typesVersions" must name',
      'has no README.md',
    ],
  ],
] as const;
const correctFiles = {
  'pnpm-workspace.yaml': 'packages:\n  - packages/*\n',
  '.gitignore': 'node_modules/\n',
  'apps/cluster/package.json': '{}',
  'docs/guide/unlisted.md': '',
  'docs/installs.md': "`npm install --save-dev a b`\nimport 'b/c';\nimport 'node:fs';\nimport './d.js';",
  'docs/generated.md': '<!-- generated a -->\n1 µs\n<!-- end generated -->\n',
  'docs/copied.md': '<!-- copy generated.md -->\n\n1 µs\n\n<!-- end copy -->\n',
  'docs/table.md': '| One. Two. | Three, with `a. b. c` |',
  'packages/raft/src/types.ts': 'interface AOptions { a?: Promise<void> | undefined; token?: string }',
};
let lines: string[];

beforeAll(async () => {
  const project = await temporaryDirectory('tidy');
  for (const [file, text] of [...violations, ...Object.entries(correctFiles)]) {
    await mkdir(dirname(join(project, file)), { recursive: true });
    await writeFile(join(project, file), text);
  }
  for (const script of ['tidy.mjs', 'markdown.mjs', 'finished-files.mjs', 'tutorial-steps.ts', 'pm.mjs'])
    await cp(join(root, '.config', script), join(project, '.config', script));
  await symlink(join(root, 'node_modules'), join(project, 'node_modules'));
  const tidy = new Subprocess([process.execPath, join(project, '.config/tidy.mjs')]);
  expect(await tidy.ended).toMatchObject({ code: 1 });
  lines = tidy.stderr.split('\n');
});

afterAll(cleanUp);

it.each(violations)('finds the violation in %s', (file, _, messages) => {
  for (const message of messages) expect(problemsOf(file).join('\n')).toContain(message);
});

it('finds nothing in correct files', () => {
  expect(Object.keys(correctFiles).flatMap(problemsOf)).toEqual([]);
});

function problemsOf(file: string) {
  return lines.filter((line) => line.startsWith(`${file}:`));
}
