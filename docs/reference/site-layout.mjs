// A TypeDoc plugin: makes its pages a part of the site, with the same colour, the same choice of light or dark, and links
// to the other pages.
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import * as path from 'node:path';
import { JSX, PageEvent, RendererEvent } from 'typedoc';
import { dark, light } from '../brand.js';

/** TypeDoc and VitePress store the reader's choice under different names. */
const appearanceScript = `{
  const key = 'vitepress-theme-appearance';
  localStorage.setItem('tsd-theme', (localStorage.getItem(key) ?? 'auto').replace('auto', 'os'));
  addEventListener('change', ({ target }) => {
    if (target.id === 'tsd-theme') localStorage.setItem(key, target.value.replace('os', 'auto'));
  });
}`;

const sixPackages = ['raft', 'paxos', 'integrity', 'balancer', 'transport-ws', 'core'];

/** Called by TypeDoc. */
export function load({ renderer }) {
  renderer.on(RendererEvent.BEGIN, ({ project }) => introducePackages(project));
  renderer.on(RendererEvent.BEGIN, ({ project }) => listSixFirst(project));
  renderer.hooks.on('head.end', (context) =>
    JSX.createElement('script', { src: context.relativeURL('assets/appearance.js') }),
  );
  renderer.on(PageEvent.END, simplify);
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

/** Removes a fifth of the size: the index that "On This Page" repeats, the icon of each anchor, and grey punctuation. */
function simplify(page) {
  page.contents = page.contents
    .replace(/<section class="tsd-panel-group tsd-index-group">.*?<\/details><\/section><\/section>/s, '')
    .replace(/(?<=class="tsd-anchor-icon">)<svg.*?<\/svg>/g, '#')
    .replace(/<span class="tsd-signature-symbol">([^<]*)<\/span>/g, '$1');
}

/** A link that begins with a slash names a page of the site, which may be served under any path. */
function makeLinksRelative(page) {
  const toSite = '../'.repeat(page.url.split('/').length);
  page.contents = page.contents.replaceAll(' href="/', ` href="${toSite}`);
}

function writeAssets(directory) {
  writeFileSync(path.join(directory, 'appearance.js'), appearanceScript);
  const colours = `:root { --light-color-link: ${light}; --dark-color-link: ${dark}; }`;
  appendFileSync(path.join(directory, 'custom.css'), colours);
}
