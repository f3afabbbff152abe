// `npm run format -- [PATHS]`: formats the code, and then renews its copies in all Markdown files.
import * as fs from 'node:fs';
import * as path from 'node:path';
import { withCopies } from './markdown.mjs';
import { pnpm, projectFiles, root, say, setup } from './pm.mjs';

await setup();
const paths = process.argv.slice(2);
process.exitCode = await pnpm(['exec', 'biome', 'check', '--write', ...paths]);

// A page may copy a part of another page that contains a copy itself.
const pages = projectFiles().filter((file) => file.endsWith('.md'));
for (const page of [...pages, ...pages]) renewCopies(page);

function renewCopies(page) {
  const file = path.join(root, page);
  const text = fs.readFileSync(file, 'utf8');
  const renewed = withCopies(page, text);
  if (renewed === text) return;
  fs.writeFileSync(file, renewed);
  say(`renewed the copies in ${page}`);
}
