// What the site's search finds, and in which order. check-site.mjs tries it with typical queries.
import { searchWords } from './search-words.js';

/** Options of VitePress's local search. Functions in `miniSearch` reach the browser as text, so they use no outer names. */
export const search = {
  _render: render,
  miniSearch: {
    options: {
      // An error code such as NO_LEADER is one word.
      tokenize: (text) => text.split(/[^\p{L}\p{N}_]+/u),
      // Drops the words of a question, and makes one term of "migrate", "migrating" and "migrations".
      processTerm: (word) => {
        if (word.startsWith('=')) return word;
        const term = word.toLowerCase();
        if (
          /^(an?|and|are|can|do|does|for|how|i|in|is|it|my|of|on|or|the|to|what|when|with|your?)$/.test(term)
        )
          return null;
        return term
          .replace(/(?<=..)ie[sd]$/, 'y')
          .replace(/(?<=..[^s])s$/, '')
          .replace(/(?<=.{4})(ing|ion|ed|e)$/, '');
      },
    },
    searchOptions: {
      // The whole query after "=" is a term too. It matches only the export of exactly this name (see reference.js).
      tokenize: (text) => [`=${text.trim()}`, ...text.split(/[^\p{L}\p{N}_]+/u)],
      // In a short word, one other letter makes another word: "lock" and "clock".
      fuzzy: (term) => (term.length > 5 && !term.startsWith('=') ? 0.2 : false),
      prefix: (_term, at, terms) => at > 0 && at === terms.length - 1,
      boost: { title: 4, text: 2, titles: 1 },
      weights: { fuzzy: 0.15, prefix: 0.375 },
      boostDocument: (id, term, { title, titles }) => {
        // The API reference comes last, unless the query is a name such as `openNode`.
        if (term.startsWith('=')) return 5;
        if (id.includes('/api/')) return /[a-z][A-Z]/.test(title) ? 0.7 : 0.2;
        // Overviews and pages for contributors mention many subjects in passing.
        if (/\/(contributing\/[\w-]+)?#/.test(id)) return 0.5;
        // Many packages have a section "Install", but this one applies to all.
        if (id.endsWith('/getting-started#install-a-package')) return 1.5;
        // This page begins with the guarantee on crashes and power cuts.
        if (id.endsWith('/safe-use#rules-for-safe-use') && /^(power|blackout)$/.test(term)) return 7;
        // The start of a page says what it is about. The codes of errors are explained in long tables.
        return titles.length === 0 || /#(errors|findings)$/.test(id) ? 2 : 1;
      },
    },
  },
};

/** Returns the HTML of a page for the index. */
function render(source, env, markdown) {
  const guide = /^(?:guide\/)?(.*)\.md$/.exec(env.relativePath)?.[1];
  // The list of guides has only their titles.
  if (guide === 'README' || guide === 'index') return '';
  const words = ` ${searchWords[guide] ?? ''} `.repeat(4);
  return markdown.render(source, env).replace('</h1>', `</h1>${words}`);
}
