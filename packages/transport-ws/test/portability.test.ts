import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

const source = fileURLToPath(new URL('../src', import.meta.url));
const codeOf = (file: string) => readFileSync(file, 'utf8').replace(/\/\*[\s\S]*?\*\/|\/\/ .*/g, '');
const nodeGlobals = /\b(Buffer|process|global)\.|\b(setImmediate|require)\(/;

/** Returns the modules that a file imports or exports from. */
function importsOf(file: string, withTypes: boolean): string[] {
  const statements = [...codeOf(file).matchAll(/^(?:import|export) (type )?[^;]*?'([^']+)';$/gm)];
  return statements.flatMap(([text, type, path = '']) =>
    text.includes(' from ') && (withTypes || !type) ? [path] : [],
  );
}

it('the folder calls imports nothing from above it, and uses nothing of Node.js', () => {
  const names = readdirSync(join(source, 'calls')).filter((name) => !name.endsWith('.test.ts'));
  for (const file of names.map((name) => join(source, 'calls', name))) {
    for (const path of importsOf(file, true))
      expect(path, file).toMatch(/^(\.\/[\w-]+\.js|@synod\/core(\/toolkit)?)$/);
    expect(codeOf(file), file).not.toMatch(nodeGlobals);
  }
});

it.each([
  ['sockets', ['calls']],
  ['mesh', ['calls', 'sockets']],
  ['clients', ['calls', 'sockets']],
])('the folder %s imports only from the folders %j', (folder, allowed) => {
  const names = readdirSync(join(source, folder), { recursive: true, encoding: 'utf8' });
  for (const name of names.filter((one) => one.endsWith('.ts') && !one.endsWith('.test.ts'))) {
    const file = join(source, folder, name);
    for (const path of importsOf(file, true).filter((one) => one.startsWith('.')))
      expect([folder, ...allowed], `${name} imports ${path}`).toContain(
        relative(source, join(dirname(file), path)).split(sep)[0],
      );
  }
});

it('the entry point portable loads no module of Node.js, and uses none of its globals', () => {
  const files = new Set([join(source, 'portable.ts')]);
  for (const file of files) {
    expect(codeOf(file), file).not.toMatch(nodeGlobals);
    for (const path of importsOf(file, false))
      if (path.startsWith('.')) files.add(join(dirname(file), path.replace(/js$/, 'ts')));
      else expect(path, file).toMatch(/^@synod\/(core|core\/toolkit|integrity)$/);
  }
  expect(files).toContain(join(source, 'mesh/connection/peer-link.ts'));
});
