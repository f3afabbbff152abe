// Adds the API reference to the site. TypeDoc writes its pages as HTML into docs/api, because VitePress would take
// minutes for a page per export. So they are copied, and added to the search. theme/index.js opens them.
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import MiniSearch from 'minisearch';
import { search } from './search.js';

const reference = fileURLToPath(new URL('../api', import.meta.url));
const entriesFile = path.join(reference, 'search-entries.json');
const fields = ['title', 'titles', 'text'];
const storeFields = ['title', 'titles'];

/** Copies the pages into the built site, and gives them the site's search instead of TypeDoc's index. */
export function copyReference({ outDir }) {
  const unused = [entriesFile, path.join(reference, 'assets', 'search.js')];
  cpSync(reference, path.join(outDir, 'api'), { recursive: true, filter: (file) => !unused.includes(file) });
  const assets = path.join(outDir, 'api', 'assets');
  cpSync(
    fileURLToPath(new URL('../node_modules/minisearch/dist/es/index.js', import.meta.url)),
    path.join(assets, 'minisearch.js'),
  );
  writeFileSync(path.join(assets, 'site-search.js'), searchModule(outDir));
}

/** Returns the code of a module that exports the index of the guides' search, with the same options. */
function searchModule(outDir) {
  const chunks = readdirSync(path.join(outDir, 'assets', 'chunks'));
  const chunk = chunks.find((name) => name.startsWith('@localSearchIndexroot'));
  const { options, searchOptions } = search.miniSearch;
  return `import MiniSearch from './minisearch.js';
import json from '../../assets/chunks/${chunk}';
export const index = MiniSearch.loadJSON(json, ${sourceOf({ fields, storeFields, searchOptions, ...options })});
`;
}

function sourceOf(value) {
  if (typeof value === 'function') return String(value);
  if (value.constructor !== Object) return JSON.stringify(value);
  return `{ ${Object.entries(value).map(([name, each]) => `${name}: ${sourceOf(each)}`)} }`;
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

/**
 * Returns a plugin for Vite that keeps the search's detailed list from loading excerpts of the reference. VitePress
 * takes an excerpt from the module of a page, and reports an error for a page that has none. It has no option for this.
 */
export function noExcerptsOfReference() {
  const start = 'async function fetchExcerpt(id: string) {';
  return {
    name: 'no-excerpts-of-reference',
    enforce: 'pre',
    transform(code, id) {
      if (!id.endsWith('/VPLocalSearchBox.vue')) return undefined;
      if (!code.includes(start)) this.error(`VitePress's search no longer has "${start}": adapt this plugin`);
      return code.replace(start, `${start} if (id.includes('/api/')) return { id, mod: {} };`);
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
    fields,
    storeFields,
    processTerm: options.processTerm,
    tokenize: (text, field) => [...(field === 'title' ? [`=${text}`] : []), ...options.tokenize(text)],
  });
  index.addAll(readSearchEntries().map((entry) => ({ id: `${base}api/${entry.url}`, ...entry })));
  return JSON.stringify(index);
}
