// Makes one page for each package from its README. The pages are files, because VitePress leaves dynamic routes out of
// the search.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
const libraries = readdirSync(path.join(root, 'packages')).filter((name) =>
  existsSync(path.join(root, 'packages', name, 'README.md')),
);

/** The directory of each package that has a page, by the name of the page. */
export const packageDirectories = new Map([
  ['cluster', 'apps/cluster'],
  ...libraries.map((name) => [name, `packages/${name}`]),
]);

/** Replaces the directory `docs/packages`. */
export function writePackagePages() {
  const pages = path.join(root, 'docs/packages');
  rmSync(pages, { recursive: true, force: true });
  mkdirSync(pages);
  for (const [name, directory] of packageDirectories)
    writeFileSync(path.join(pages, `${name}.md`), pageOf(name, directory));
}

function pageOf(name, directory) {
  const readme = readFileSync(path.join(root, directory, 'README.md'), 'utf8');
  return readme.replace(/\[([^\]]+)\]\((?!https?:|#)([^)]+)\)/g, (_, text, link) => {
    const [file, anchor] = link.split('#');
    const target = siteUrl(name, path.posix.join(directory, file));
    return `[${text}](${target}${anchor === undefined ? '' : `#${anchor}`})`;
  });
}

/** Returns the site's page for a file or directory, or else its relative path, which links.js translates. */
function siteUrl(name, target) {
  const file = target.replace(/\/(README\.md)?$/, '');
  // On the site, the guides are in the sidebar, so the link to the documentation leads to the API reference.
  if (file === 'docs/guide') return apiUrl(name);
  const guide = /^docs\/((?:guide|contributing)\/[\w-]+)\.md$/.exec(file);
  if (guide !== null) return `/${guide[1]}`;
  const page = [...packageDirectories].find(([, directory]) => directory === file);
  if (page !== undefined) return `/packages/${page[0]}`;
  return `../../${file}`;
}

/** Returns the page of the API reference that lists the exports of a package. */
export function apiUrl(name) {
  return `/api/${name}/`;
}

/** The package that combines the others has no scope. */
export function packageName(name) {
  return name === 'synod' ? name : `@synod/${name}`;
}
