// Runs before a package is packed or published, in its directory. Ensures that all files named by `exports` and `bin`
// exist: the declarations are written by a different build task than the JavaScript, so a built package can still lack
// them. Then makes the links of the README work on a registry.
import * as fs from 'node:fs';
import { pnpm, readJson, say } from './pm.mjs';
import { rewriteReadme } from './readme-links.mjs';

const { name, exports = {}, bin = {} } = readJson('package.json');
const filesOf = (entry) => (typeof entry === 'string' ? [entry] : Object.values(entry).flatMap(filesOf));
const missing = () => filesOf([exports, bin]).filter((file) => !fs.existsSync(file));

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
if (!process.exitCode) rewriteReadme();
