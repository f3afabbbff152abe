// Shortens highlighted code. Shiki gives every token an element with its two colours, and the site has each code block
// twice: in its page, and in the page's module.

const tokens = /<span (style="--shiki-light:#\w+;--shiki-dark:#\w+;?")>([^<]*)<\/span>/g;

/** Gives a code block the colours that most of its tokens have. These tokens inherit them, and need no element. */
export function withInheritedColours(html) {
  const byStyle = Map.groupBy(html.matchAll(tokens), ([, style]) => style);
  const [common] = [...byStyle].sort(([, left], [, right]) => right.length - left.length)[0] ?? [];
  if (common === undefined) return html;
  return html
    .replace(tokens, (token, style, text) => (style === common ? text : token))
    .replace('<code>', `<code ${common}>`);
}
