// Shortens highlighted code. Shiki gives every token an element with its two colours, and the site has each code block
// twice: in its page, and in the page's module.

const tokens = /<span style="(--shiki-light:#\w+;--shiki-dark:#\w+;?)">([^<]*)<\/span>/g;

/** The class of each pair of colours. */
const classes = new Map();
const classOf = (style) => classes.getOrInsert(style, `c${classes.size}`);

/** Replaces the colours in a code block by classes. The tokens with the most common colours inherit them, and need no element. */
export function withColourClasses(html) {
  const byStyle = Map.groupBy(html.matchAll(tokens), ([, style]) => style);
  const [common] = [...byStyle].sort(([, left], [, right]) => right.length - left.length)[0] ?? [];
  if (common === undefined) return html;
  const shorten = (_, style, text) =>
    style === common ? text : `<span class="${classOf(style)}">${text}</span>`;
  return html.replace(tokens, shorten).replace('<code>', `<code class="${classOf(common)}">`);
}

/** Returns the style sheet of these classes. It is complete once VitePress has compiled all pages. */
export function colourStyles() {
  return [...classes].map(([style, name]) => `.vp-code .${name}{${style}}`).join('');
}
