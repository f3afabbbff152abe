// Runs the search of the built site, as a browser does: node docs/search-site.js "cron job" "disk full"
const { index } = await import(new URL('.vitepress/dist/api/assets/site-search.js', import.meta.url));

/** Returns the URLs of the first three hits. */
export function firstHits(query) {
  return index
    .search(query)
    .slice(0, 3)
    .map(({ id }) => id);
}

if (process.argv[1] === import.meta.filename)
  for (const query of process.argv.slice(2)) console.log(`${query}: ${firstHits(query).join('  ')}`);
