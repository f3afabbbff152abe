// What the site's search finds, and in which order. check-site.mjs tries it with typical queries.

/** The generated lists that "How Synod is tested" links to. They mention nearly every term, and explain none. */
const lists = /^guide\/([\w-]+-bugs|\w+-scenarios|simulation-coverage)\.md$/;

/** Options of VitePress's local search. Functions in `miniSearch` reach the browser as text, so they use no outer names. */
export const search = {
  _render: (source, env, markdown) => (lists.test(env.relativePath) ? '' : markdown.render(source, env)),
  miniSearch: {
    // An error code such as NO_LEADER is one word.
    options: { tokenize: (text) => text.split(/[^\p{L}\p{N}_]+/u) },
    searchOptions: {
      fuzzy: 0.2,
      prefix: true,
      boost: { title: 4, text: 2, titles: 1 },
      weights: { fuzzy: 0.15, prefix: 0.375 },
      boostDocument: (id, _term, { title, titles }) => {
        // The API reference comes last, unless the query is a name such as `openNode`.
        if (id.includes('/api/')) return /[a-z][A-Z]/.test(title) ? 0.7 : 0.2;
        // Overviews and pages for contributors mention many subjects in passing.
        if (/\/(guide\/(getting-started|decisions|simulation|where-to-change-what))?#/.test(id)) return 0.5;
        // The start of a page says what it is about. The codes of errors are explained in long tables.
        return titles.length === 0 || /#(errors|findings)$/.test(id) ? 2 : 1;
      },
    },
  },
};
