// `npm run tool -- release:first`: removes the notes that nothing is published yet from all Markdown files.
// With `--check` it changes nothing, and fails if the tree must not be published as it is.
import * as fs from 'node:fs';
import * as path from 'node:path';
import { parseArgs } from 'node:util';
import { projectFiles, root, say } from './pm.mjs';

/** A note is a paragraph of its own, and the page must be complete without it. */
const note = /^\n\*\*Nothing is published yet\*\*(?:.+\n)+/gm;
const mention = /nothing\s+is\s+published\s+yet/i;

const { values } = parseArgs({ options: { check: { type: 'boolean' } } });
const pages = projectFiles().filter((file) => file.endsWith('.md'));
if (values.check) {
  refuse(pagesWithNotes(), 'say that nothing is published: follow .github/RELEASING.md');
  refuse(pendingChangesets(), 'are not in the changelogs yet: follow .github/RELEASING.md');
} else {
  const changed = pagesWithNotes();
  for (const page of changed) fs.writeFileSync(path.join(root, page), read(page).replace(note, ''));
  refuse(pagesWithNotes(), 'have a note that is not a paragraph of its own: remove it by hand');
  say(`removed the notes from ${changed.length} files`);
}

function refuse(files, problem) {
  if (files.length === 0) return;
  say(`these files ${problem}\n  ${files.join('\n  ')}`);
  process.exit(1);
}

function pagesWithNotes() {
  return pages.filter((page) => mention.test(read(page)));
}

function pendingChangesets() {
  return pages.filter((page) => page.startsWith('.changeset/') && page !== '.changeset/README.md');
}

function read(page) {
  return fs.readFileSync(path.join(root, page), 'utf8');
}
