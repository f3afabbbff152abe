// Runs before a package is packed or published, in its directory. Ensures that all files named by `exports` and `bin`
// exist: the declarations are written by a different build task than the JavaScript, so a built package can still lack
// them. Also writes the declarations for CommonJS, leaves out those that no entry point needs, and makes the links of the
// README work on a registry.
import * as fs from 'node:fs';
import * as path from 'node:path';
import { pnpm, readJson, say } from './pm.mjs';
import { rewriteReadme } from './readme-links.mjs';

const { name, exports = {}, bin = {} } = readJson('package.json');
const filesOf = (entry) => (typeof entry === 'string' ? [entry] : Object.values(entry).flatMap(filesOf));
const sourceOf = (file) => file.replace(/\.d\.cts$/, '.d.ts');
const missing = () => filesOf([exports, bin]).filter((file) => !fs.existsSync(sourceOf(file)));

if (missing().length > 0) {
  say(`building, because ${name} lacks ${missing().join(', ')}`);
  process.exitCode = await pnpm([
    'exec',
    'turbo',
    'run',
    'build',
    'declarations',
    '--output-logs=errors-only',
  ]);
}
if (missing().length > 0) {
  say(
    `${name} cannot be packed: its package.json names ${missing().join(', ')}, which the build does not write`,
  );
  process.exitCode = 1;
}
if (!process.exitCode) {
  const copied = new Set(
    filesOf(exports)
      .filter((file) => file.endsWith('.d.cts'))
      .map(path.normalize),
  );
  for (const file of copied) copyDeclarations(file, copied);
  ignoreOtherDeclarations([...copied].flatMap((file) => [file, sourceOf(file)]));
  rewriteReadme();
}

/** Writes a `.d.cts` file from its `.d.ts` file, and adds the files that it imports to `copied`. */
function copyDeclarations(file, copied) {
  const text = fs
    .readFileSync(sourceOf(file), 'utf8')
    .replace(/(?<=^(?! *\*).*(?:from |import\()['"])(\.[^'"]*)\.js(?=['"])/gm, (_, name) => {
      copied.add(path.join(path.dirname(file), `${name}.d.cts`));
      return `${name}.cjs`;
    });
  fs.writeFileSync(file, text);
}

/** tsc writes declarations for every source file, but users reach only those that an entry point imports. */
function ignoreOtherDeclarations(needed) {
  const exceptions = needed.map((file) => `!/${path.relative('dist', file).replaceAll(path.sep, '/')}`);
  fs.writeFileSync('dist/.npmignore', ['*.d.ts', '*.d.cts', ...exceptions, ''].join('\n'));
}
