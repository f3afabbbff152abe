// A registry shows a package's README without the files that it links to. So the packed README gets links to the
// documentation site and the repository: prepack.mjs rewrites the file, and
// `node readme-links.mjs restore` puts the original back.
import * as fs from 'node:fs';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { repositorySite, root } from './pm.mjs';

if (process.argv[1] === fileURLToPath(import.meta.url)) restoreReadme();

/** Rewrites the README of the package in the current directory. */
export function rewriteReadme() {
  restoreReadme();
  const text = fs.readFileSync('README.md', 'utf8');
  fs.mkdirSync(path.dirname(originalFile()), { recursive: true });
  fs.writeFileSync(originalFile(), text);
  const site = repositorySite();
  const rewrite = (match, image, label, link) => {
    if (link === undefined) return match;
    const target = path.posix.join(path.relative(root, '.').replaceAll(path.sep, '/'), link);
    if (site === undefined) return `${label} (\`${target}\` in Synod's repository)`;
    if (image !== '') return `![${label}](${site}/raw/HEAD/${target})`;
    return `[${label}](${pageOf(site, target)})`;
  };
  // The first alternative skips code blocks.
  fs.writeFileSync(
    'README.md',
    text.replace(/^```[\s\S]*?^```|(!?)\[([^\]]*)\]\((?!\w+:|#)([\w./#-]+)\)/gm, rewrite),
  );
}

/**
 * Returns where a file is best read: guides and the READMEs of packages on the documentation site, which is the
 * repository's GitHub Pages, and all else in the repository.
 */
export function pageOf(repository, target) {
  const inRepository = `${repository}/blob/HEAD/${target}`;
  const [, owner, name] = /^https:\/\/github\.com\/([^/]+)\/([^/]+)$/.exec(repository) ?? [];
  if (owner === undefined) return inRepository;
  const host = `${owner.toLowerCase()}.github.io`;
  const site = name.toLowerCase() === host ? `https://${host}` : `https://${host}/${name}`;
  const [file, anchor = ''] = target.split(/(?=#)/);
  if (file === 'docs/guide/README.md') return `${site}/`;
  const guide = /^docs\/(.+)\.md$/.exec(file);
  if (guide !== null) return `${site}/${guide[1]}${anchor}`;
  const readme = /^(packages\/[\w-]+|apps\/cluster)\/README\.md$/.exec(file);
  return readme === null ? inRepository : `${site}/packages/${path.posix.basename(readme[1])}${anchor}`;
}

function restoreReadme() {
  if (fs.existsSync(originalFile())) fs.renameSync(originalFile(), 'README.md');
}

function originalFile() {
  return path.join(root, '.config/.cache/readmes', `${path.basename(process.cwd())}.md`);
}
