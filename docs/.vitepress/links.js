// Links in the pages name files of the repository, so that they work there. This file turns them into addresses of the site.
import * as path from 'node:path';
import { repository } from '../brand.js';
import { packageDirectories } from '../package-pages.js';

/** The pages of the site that stand for a directory and its README. */
const pagesOfDirectories = new Map([
  ['.', '/'],
  ['docs/guide', '/guide/getting-started'],
  ...[...packageDirectories].map(([name, directory]) => [directory, `/packages/${name}`]),
]);

/** A plugin of markdown-it that translates all relative links and images. */
export function translateLinks(markdown) {
  markdown.core.ruler.push('translate-links', ({ tokens, env }) => {
    const page = `docs/${env.relativePath}`;
    for (const token of tokens) translateTokens(page, token.children ?? [token]);
  });
}

/** A plugin of markdown-it for "Why Synod is safe". It wraps each premise's links, which follow a line break, for theme/premises.css. */
export function wrapPremiseLinks(markdown) {
  markdown.core.ruler.push('wrap-premise-links', ({ tokens, env, Token }) => {
    if (env.relativePath !== 'contributing/why-synod-is-safe.md') return;
    const html = (content) => Object.assign(new Token('html_inline', '', 0), { content });
    for (const { children } of tokens) {
      const lineBreak = children?.findLastIndex(({ type }) => type === 'hardbreak') ?? -1;
      if (lineBreak === -1) continue;
      children[lineBreak] = html(' <small class="premise-links">');
      children.push(html('</small>'));
    }
  });
}

/** Translates the links in the front page's tagline. VitePress does not add the site's base to them, so they stay relative. */
export function translateTagline({ frontmatter: { hero } }) {
  if (hero === undefined) return;
  hero.tagline = hero.tagline.replace(/(?<= href=")[^"]+/g, (link) => `.${addressOf('docs/index.md', link)}`);
}

/**
 * Returns the address for a link in the file `page`. Files that the site lacks are on the repository's web site. Without
 * one, such as in a downloaded archive, the result is undefined.
 */
export function addressOf(page, link) {
  if (/^(\w+:|[/#])/.test(link)) return link;
  const [name, anchor = ''] = link.split(/(?=#)/);
  const file = path.posix.join(path.posix.dirname(page), name);
  const directory = file.endsWith('README.md') ? path.posix.dirname(file) : file.replace(/\/$/, '');
  // The front page has other headings than the README.
  if (directory === '.') return '/';
  if (pagesOfDirectories.has(directory)) return `${pagesOfDirectories.get(directory)}${anchor}`;
  if (file.startsWith('docs/public/')) return file.slice('docs/public'.length);
  if (/^docs\/.*\.md$/.test(file)) return `${file.slice('docs'.length, -'.md'.length)}${anchor}`;
  return repository && `${repository}/blob/HEAD/${file}${anchor}`;
}

function translateTokens(page, tokens) {
  for (const [index, token] of tokens.entries()) {
    if (token.type === 'image') token.attrSet('src', addressOf(page, token.attrGet('src')));
    if (token.type === 'link_open') translateLink(page, tokens.slice(index));
    if (token.type.startsWith('html_'))
      token.content = token.content.replace(/(?<= (?:src|srcset)=")[^"]+/g, (link) => addressOf(page, link));
  }
}

/** A link without an address becomes its text, followed by the path of the file. */
function translateLink(page, [start, ...rest]) {
  const link = start.attrGet('href');
  const address = addressOf(page, link);
  if (address !== undefined) return start.attrSet('href', address);
  const file = path.posix.join(path.posix.dirname(page), link.split('#')[0]);
  const end = rest.find(({ type }) => type === 'link_close');
  const isNamed = file.endsWith(rest[0].content);
  Object.assign(start, { type: 'html_inline', content: '' });
  Object.assign(end, { type: 'html_inline', content: isNamed ? '' : ` (<code>${file}</code>)` });
}
