// Keeps every Markdown file complete for a reader of the repository: examples stand in the text, and links name files.
// tidy.mjs reports what is wrong, and format.mjs renews the copies. CONTRIBUTING.md describes the markers.
import * as fs from 'node:fs';
import * as path from 'node:path';
import { withFinishedFiles } from './finished-files.mjs';
import { root } from './pm.mjs';

const codeBlocks = /^ *(`{3,}).*\n[\s\S]*?^ *\1$/gm;
/** Finds the targets of links and images. Its first alternatives skip code, for which the group `link` is undefined. */
const links = new RegExp(
  `${codeBlocks.source}|\`[^\`\n]+\`|(?<=\\]\\(|\\b(?:href|src|srcset)=")(?!\\w+:)(?<link>[^\\s)"]+)`,
  'gm',
);
const copiesOfCode = /^(<!-- copy (\S+) -->\n+(`{3,}).*\n)[\s\S]*?^\3$/gm;
const copiesOfMarkdown = /^(<!-- copy (\S+\.md(?:#\S+)?) -->\n)[\s\S]*?^<!-- end copy -->$/gm;
const regionMarkers = /^ *(\/\/|#|<!--) #(end)?region .*\n/gm;
const generatedParts = /^<!-- generated [\s\S]*?^<!-- end generated -->$/gm;
/** Finds the names of imported packages. Relative paths and Node's own modules do not match. */
const importedPackages = /^(?:import (?:.* from )?|\} from )'(?<name>(?:@[\w-]+\/)?\w[\w.-]*)['/]/gm;
/** Pages that are shown only on the site. They may link to its addresses, which docs/check-site.mjs checks. */
const siteOnly = /^docs\/(?!README)[^/]+$/;

/** Returns the problems of a Markdown file as `{ index, message }`, where `index` is a position in `text`. */
export function markdownProblems(file, text) {
  const withoutCode = text.replace(codeBlocks, (block) => ' '.repeat(block.length));
  const siteSyntax = [...withoutCode.matchAll(/^(<<<|:::|<!-- *@include)/gm)].map(({ 0: syntax, index }) => ({
    index,
    message: `only VitePress understands ${syntax}: see "Documentation" in CONTRIBUTING.md`,
  }));
  const deadLinks = [...text.matchAll(links)]
    .filter(({ groups: { link } }) => link !== undefined && !hasTarget(file, link))
    .map(({ 0: link, index }) => ({ index, message: `the link ${link} has no target in the repository` }));
  return [
    ...siteSyntax,
    ...deadLinks,
    ...outdatedCopies(file, text),
    ...outdatedFinishedFiles(text),
    ...missingInstalls(text),
    ...longCells(withoutCode),
    ...writtenTimings(withoutCode),
    ...citedCommits(withoutCode),
  ];
}

/** Returns the text of a Markdown file with all its copies renewed. Throws if a source is missing. */
export function withCopies(file, text) {
  const copyCode = (copy, start, source, fence) =>
    /\.md(#|$)/.test(source) ? copy : `${start}${readSource(file, source)}\n${fence}`;
  const copyMarkdown = (_, start, source) =>
    `${start}\n${withMovedLinks(file, source, readSource(file, source))}\n\n<!-- end copy -->`;
  return withFinishedFiles(text.replace(copiesOfCode, copyCode).replace(copiesOfMarkdown, copyMarkdown));
}

/** Returns the anchor that GitHub gives a heading with this text. The site uses the same. */
export function anchorOf(heading) {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}_ -]/gu, '')
    .replaceAll(' ', '-');
}

function hasTarget(file, link) {
  if (link.startsWith('/')) return siteOnly.test(file);
  const [name, anchor] = link.split('#');
  const target = path.join(root, name === '' ? file : path.join(path.dirname(file), name));
  if (anchor === undefined) return fs.existsSync(target);
  const page = target.endsWith('.md') ? target : path.join(target, 'README.md');
  return fs.existsSync(page) && anchorsOf(page).has(anchor);
}

function anchorsOf(page) {
  const text = fs.readFileSync(page, 'utf8').replace(codeBlocks, '');
  const anchors = new Set();
  for (const [, heading] of text.matchAll(/^#+ (.*)/gm)) {
    const first = anchorOf(heading.replace(/\]\(.*?\)/g, ''));
    let anchor = first;
    for (let count = 1; anchors.has(anchor); count++) anchor = `${first}-${count}`;
    anchors.add(anchor);
  }
  return anchors;
}

function outdatedCopies(file, text) {
  return [...text.matchAll(/^<!-- copy (\S+) -->$/gm)].flatMap(({ 1: source, index }) => {
    const isMarkdown = /\.md(#|$)/.test(source);
    const pattern = new RegExp(isMarkdown ? copiesOfMarkdown : copiesOfCode, 'my');
    pattern.lastIndex = index;
    const [copy] = pattern.exec(text) ?? [];
    const missing = isMarkdown ? '<!-- end copy -->' : 'a code block';
    if (copy === undefined) return [{ index, message: `${missing} must follow the marker of ${source}` }];
    try {
      if (withCopies(file, copy) === copy) return [];
      return [{ index, message: `differs from ${source}: change that file, and run npm run format` }];
    } catch (error) {
      return [{ index, message: error.message }];
    }
  });
}

function outdatedFinishedFiles(text) {
  const index = text.search(/^<!-- finished files -->$/m);
  try {
    if (withFinishedFiles(text) === text) return [];
    return [{ index, message: 'the finished files differ from the steps: run npm run format' }];
  } catch (error) {
    return [{ index, message: error.message }];
  }
}

function missingInstalls(text) {
  const installed = (text.match(/(?<=npm install )[^`#\n]*/g) ?? []).flatMap((names) => names.split(' '));
  return [...text.matchAll(importedPackages)]
    .filter(({ groups: { name } }) => !installed.includes(name))
    .map(({ groups: { name }, index }) => ({ index, message: `the page must say "npm install ${name}"` }));
}

function longCells(text) {
  const written = text.replace(generatedParts, (part) => ' '.repeat(part.length));
  const cellsOf = (row) => row.replace(/`[^`]*`/g, 'code').split(/(?<!\\)\|/);
  const sentencesOf = (cell) => cell.trim().split(/[.?!][*)"]* +/);
  return [...written.matchAll(/^ *\|.*/gm)]
    .filter(([row]) => cellsOf(row).some((cell) => sentencesOf(cell).length > 2))
    .map(({ index }) => ({ index, message: 'a cell has three sentences: explain the row below the table' }));
}

/** A timing that is written by hand is not renewed with the others, and soon contradicts them. */
function writtenTimings(text) {
  const blank = (part) => ' '.repeat(part.length);
  const written = text.replace(generatedParts, blank).replace(copiesOfMarkdown, blank);
  return [...written.matchAll(/\d[\d,.]* (µs|ns)\b/g)].map(({ 0: timing, index }) => ({
    index,
    message: `${timing} is written by hand: link to docs/guide/benchmarks.md, or copy one of its tables`,
  }));
}

function citedCommits(text) {
  return [...text.matchAll(/\bcommit `?[\da-f]{7,40}\b/gi)].map(({ index }) => ({
    index,
    message: 'a page cites no commit: describe the present state',
  }));
}

/** Returns a file, or the lines between `#region NAME` and `#endregion NAME` in it, without markers. */
function readSource(file, source) {
  const [name, region] = source.split('#');
  const text = fs.readFileSync(path.join(root, path.dirname(file), name), 'utf8');
  const pattern = new RegExp(
    `^( *)\\S+ #region ${region}( -->)?\n([\\s\\S]*?)^.*#endregion ${region}( -->)?$`,
    'm',
  );
  const [, indent, , lines] = region === undefined ? [text, '', '', text] : (pattern.exec(text) ?? []);
  if (lines === undefined) throw new Error(`${name} has no region ${region}, which ${file} copies`);
  return lines
    .replace(regionMarkers, '')
    .replace(/^<!-- (copy \S+|end copy|generated \S+|end generated) -->\n+/gm, '')
    .replace(new RegExp(`^${indent}`, 'gm'), '')
    .replace(/^\n+|\n+$/g, '');
}

/** Changes the relative links in a part of `source` so that they keep their targets in `file`. */
function withMovedLinks(file, source, text) {
  const { dirname, join, relative } = path.posix;
  const origin = join('/', dirname(file), source.split('#')[0]);
  return text.replace(links, (match, _fence, link) => {
    if (link === undefined || link.startsWith('/')) return match;
    const target = link.startsWith('#') ? `${origin}${link}` : join(dirname(origin), link);
    return relative(join('/', dirname(file)), target);
  });
}
