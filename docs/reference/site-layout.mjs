// A TypeDoc plugin: makes its pages a part of the site, with the font and the colours of the guides, the same choice of light
// or dark, the same search, and links to the other pages.
import { appendFileSync, copyFileSync, readFileSync } from 'node:fs';
import * as path from 'node:path';
import { JSX, PageEvent, ReflectionKind, RendererEvent } from 'typedoc';
import { colours } from '../brand.js';
import { guideOf } from './guides.js';

const guidesTheme = new URL('../node_modules/vitepress/dist/client/theme-default/', import.meta.url);
const sixPackages = ['raft', 'paxos', 'integrity', 'balancer', 'transport-ws', 'core'];

/** Called by TypeDoc. */
export function load({ renderer }) {
  renderer.on(RendererEvent.BEGIN, ({ project }) => introducePackages(project));
  renderer.on(RendererEvent.BEGIN, ({ project }) => listSixFirst(project));
  renderer.hooks.on('head.end', (context) =>
    JSX.createElement('script', { src: context.relativeURL('assets/page-script.js') }),
  );
  renderer.on(PageEvent.END, simplify);
  renderer.on(PageEvent.END, removeUnusedMarkup);
  renderer.on(PageEvent.END, removeSettings);
  renderer.on(PageEvent.END, replaceSearch);
  renderer.on(PageEvent.END, linkToGuide);
  renderer.on(PageEvent.END, makeLinksRelative);
  renderer.on(RendererEvent.END, ({ outputDirectory }) => writeAssets(path.join(outputDirectory, 'assets')));
}

/** Gives the page of each package its description, its version and a link to its README. */
function introducePackages(project) {
  // Without groups, the sidebar begins with the packages.
  project.groups = undefined;
  for (const module of project.children) {
    const name = module.name.replace('@synod/', '');
    const manifest = new URL(`../../packages/${name}/package.json`, import.meta.url);
    const { description, version } = JSON.parse(readFileSync(manifest, 'utf8'));
    const manual = `This is version ${version}. [The manual](/packages/${name}) has examples.`;
    module.readme = [{ kind: 'text', text: module.hasComment() ? manual : `${description}\n\n${manual}` }];
  }
}

function listSixFirst(project) {
  const six = sixPackages.map((name) => project.getChildByName([`@synod/${name}`]));
  project.childrenIncludingDocuments = [...new Set([...six, ...project.children])];
}

/** Removes a fifth of the size: the index that "On This Page" repeats, the icons of anchors and members, and grey punctuation. */
function simplify(page) {
  page.contents = page.contents
    .replace(/<section class="tsd-panel-group tsd-index-group">.*?<\/details><\/section><\/section>/s, '')
    .replace(/(?<=class="tsd-anchor-icon">)<svg.*?<\/svg>/g, '#')
    .replace(/(?<=<a href="#[^"]*">)<svg class="tsd-kind-icon".*?<\/svg>/g, '')
    .replace(/<span class="tsd-signature-symbol">([^<]*)<\/span>/g, '$1');
}

/** Removes a setting for Internet Explorer, a description that is the same on every page, and empty attributes. */
function removeUnusedMarkup(page) {
  page.contents = page.contents
    .replace(/<meta (http-equiv="x-ua-compatible"|name="description")[^>]*>/g, '')
    .replaceAll(' class="">', '>');
}

/** The only setting is light or dark, for which page-script.js adds a switch to the header. */
function removeSettings(page) {
  page.contents = page.contents.replace(/<div class="tsd-navigation settings">.*?<\/details><\/div>/s, '');
}

/** TypeDoc's script needs an element with this id. Without its own index, it leaves the hits to search-dialog.js. */
function replaceSearch(page) {
  page.contents = page.contents.replace(/async (src="[^"]*)search\.js"/, 'type="module" $1search-dialog.js"');
}

/** Puts links to the package's manual, and to the guide if there is one, below the title of an export. */
function linkToGuide(page) {
  if (page.model.kindOf(ReflectionKind.ExportContainer)) return;
  const [name] = page.url.split('/');
  const guide = guideOf(name, page.model.name);
  const manual = `<a href="/packages/${name}">the package's manual</a>`;
  const more = guide === undefined ? '' : ` For more, see <a href="${guide}">the guide</a>.`;
  page.contents = page.contents.replace(
    '</h1></div>',
    `</h1></div><p>For examples, see ${manual}.${more}</p>`,
  );
}

/** A link that begins with a slash names a page of the site, which may be served under any path. */
function makeLinksRelative(page) {
  const toSite = '../'.repeat(page.url.split('/').length);
  page.contents = page.contents.replaceAll(' href="/', ` href="${toSite}`);
}

/** Adds the scripts, and what style.css uses of the guides' theme. */
function writeAssets(directory) {
  for (const script of ['page-script.js', 'search-dialog.js'])
    copyFileSync(new URL(script, import.meta.url), path.join(directory, script));
  for (const font of ['inter-roman-latin.woff2', 'inter-italic-latin.woff2'])
    copyFileSync(new URL(`fonts/${font}`, guidesTheme), path.join(directory, font));
  const sheets = ['vars', 'icons'].map((name) => readFileSync(new URL(`styles/${name}.css`, guidesTheme)));
  appendFileSync(path.join(directory, 'custom.css'), [...sheets, colours].join('\n'));
}
