// Makes the sidebar from the list in guide/README.md. VitePress writes it into every page, so it lists no members of packages.
import { readFileSync } from 'node:fs';
import { apiUrl, packageDirectories, packageName } from '../package-pages.js';
import { addressOf } from './links.js';

/** Returns an entry of a menu. */
export const page = (text, link) => ({ text, link });

const list = readFileSync(new URL('../guide/README.md', import.meta.url), 'utf8');

/** The sections of the sidebar. */
export const sidebar = list.split(/^## /m).slice(1).map(sectionOf);

// These pages are not files of the repository, or are not in its list.
sidebar
  .find(({ text }) => text === 'Reference')
  .items.push(page('API reference', '/api/'), group('Other packages', otherPackages()));

function sectionOf(markdown) {
  const [heading, ...items] = markdown.split(/^- /m);
  return { text: heading.trim(), items: items.map(itemOf) };
}

/** An item is a link, or a group of the links below it. The group of a package also has its README and its API. */
function itemOf(markdown) {
  const [first, ...below] = markdown.split(/^ +- /m).map(entryOf);
  if (below.length === 0 && !first.text.startsWith('@synod/')) return first;
  if (first.link === undefined) return group(first.text, below);
  const name = first.link.replace('/packages/', '');
  return group(first.text, [page('Overview', first.link), ...below, page('API', apiUrl(name))]);
}

function entryOf(line) {
  const [, text, link] = /\[(.*)\]\((.*?)\)/.exec(line) ?? [];
  return link === undefined ? { text: line.trim() } : page(text, addressOf('docs/guide/README.md', link));
}

/** A group is closed, unless it contains the current page. */
function group(text, items) {
  return { text, items, collapsed: true };
}

function otherPackages() {
  return [...packageDirectories]
    .filter(([, directory]) => !list.includes(`/${directory}/README.md`))
    .map(([name]) => page(packageName(name), `/packages/${name}`));
}
