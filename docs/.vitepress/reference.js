// Adds the API reference to the site. TypeDoc writes its pages as HTML into docs/api, because VitePress would take
// minutes for a page per export. So they are copied, and added to the search. theme/index.js opens them.
import { cpSync, readFileSync } from 'node:fs';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import MiniSearch from 'minisearch';
import { search } from './search.js';

const reference = fileURLToPath(new URL('../api', import.meta.url));
const entriesFile = path.join(reference, 'search-entries.json');

/** Copies the pages into the built site. */
export function copyReference({ outDir }) {
  cpSync(reference, path.join(outDir, 'api'), { recursive: true, filter: (file) => file !== entriesFile });
}

/** Returns a plugin for Vite that extends the module with VitePress's search index. */
export function referenceInSearch() {
  let base;
  return {
    name: 'reference-in-search',
    configResolved(config) {
      base = config.base;
    },
    transform(code, id, options) {
      if (!id.endsWith('@localSearchIndexroot') || options?.ssr) return undefined;
      const json = JSON.parse(code.replace('export default ', ''));
      return `export default ${JSON.stringify(withReference(json, base))}`;
    },
  };
}

/** Returns what reference/search-entries.mjs has written. */
export function readSearchEntries() {
  return JSON.parse(readFileSync(entriesFile, 'utf8'));
}

function withReference(json, base) {
  const { options } = search.miniSearch;
  const index = MiniSearch.loadJSON(json, {
    fields: ['title', 'titles', 'text'],
    storeFields: ['title', 'titles'],
    processTerm: options.processTerm,
    tokenize: (text, field) => [...(field === 'title' ? [`=${text}`] : []), ...options.tokenize(text)],
  });
  index.addAll(readSearchEntries().map((entry) => ({ id: `${base}api/${entry.url}`, ...entry })));
  return JSON.stringify(index);
}
