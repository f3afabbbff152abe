// Runs the search of the built site, as a browser does: node docs/search-site.js "cron job" "disk full"
import { readdirSync } from 'node:fs';
import MiniSearch from 'minisearch';
import { search } from './.vitepress/search.js';

const chunks = new URL('.vitepress/dist/assets/chunks/', import.meta.url);
const file = readdirSync(chunks).find((name) => name.startsWith('@localSearchIndexroot'));
const { default: json } = await import(new URL(file, chunks));
const { options, searchOptions } = search.miniSearch;
const index = MiniSearch.loadJSON(json, { fields: ['title', 'titles', 'text'], searchOptions, ...options });

/** Returns the URLs of the first three hits. */
export function firstHits(query) {
  return index
    .search(query)
    .slice(0, 3)
    .map(({ id }) => id);
}

if (process.argv[1] === import.meta.filename)
  for (const query of process.argv.slice(2)) console.log(`${query}: ${firstHits(query).join('  ')}`);
