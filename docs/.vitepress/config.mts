import { defineConfig } from 'vitepress';
// biome-ignore lint/correctness/useImportExtensions: the file has this extension
import { anchorOf } from '../../.config/markdown.mjs';
import { codeThemes, colours, footer, headerLinks, logo } from '../brand.js';
import { writePackagePages } from '../package-pages.js';
import { showChangesAsCode } from './changed-files.js';
import { colourStyles, withColourClasses } from './code-colours.js';
import { withoutUnusedFonts } from './fonts.js';
import { showWorkingInstall } from './install-commands.js';
import { translateLinks, translateTagline, wrapPremiseLinks } from './links.js';
import { notices } from './notices.js';
import { copyReference, noExcerptsOfReference, referenceInSearch } from './reference.js';
import { search } from './search.js';
import { page, sidebar } from './sidebar.js';
import { warningsAsErrors } from './warnings.js';

writePackagePages();

/** Each element of the sidebar repeats the ids of its components, on every page. So the ids are short. */
const componentIds = new Map<string, string>();
const shortId = (file: string) => componentIds.getOrInsert(file, componentIds.size.toString(36));

export default defineConfig({
  title: 'Synod',
  description: 'Consensus, delivery and balancing for TypeScript.',
  cleanUrls: true,
  // Keeps the configuration and the list of pages out of each page.
  metaChunk: true,
  // The text that TypeDoc puts into the index of the API reference.
  srcExclude: ['api-index.md'],
  rewrites: { 'guide/README.md': 'guide/index.md' },
  // check-site.mjs follows the links to the API reference, whose pages VitePress does not know.
  ignoreDeadLinks: [/^\/api\//],
  transformPageData: translateTagline,
  transformHead: () => [['style', {}, colourStyles()]],
  buildEnd: copyReference,
  head: [
    ['link', { rel: 'icon', href: logo }],
    ['style', {}, colours],
    // Hides the shortcut on the search button, because the button's accessible name lacks this text (WCAG 2.5.3).
    ['style', {}, '#local-search .DocSearch-Button-Keys { display: none }'],
  ],
  markdown: {
    theme: codeThemes,
    anchor: { slugify: anchorOf },
    config(markdown) {
      markdown.use(showWorkingInstall);
      markdown.use(showChangesAsCode);
      markdown.use(translateLinks);
      markdown.use(wrapPremiseLinks);
      // The search renders every page a second time, and most of that time goes into highlighting.
      const { highlight } = markdown.options;
      const results = new Map<string, string>();
      markdown.options.highlight = (...block) => {
        const key = block.join('\0');
        const html = results.get(key) ?? withColourClasses(highlight?.(...block) ?? '');
        results.set(key, html);
        return html;
      };
    },
  },
  vue: { features: { componentIdGenerator: shortId } },
  vite: {
    plugins: [referenceInSearch(), noExcerptsOfReference(), notices(), warningsAsErrors()],
    css: { postcss: { plugins: [withoutUnusedFonts] } },
    // The playground is compiled from the sources of the packages.
    resolve: { conditions: ['@synod/source'] },
    // VitePress's version of esbuild does not know the packages' target, and would warn about each file.
    esbuild: { tsconfigRaw: { compilerOptions: { target: 'ES2022' } } },
    // The search index is a single file, which a browser loads with the first search.
    build: { chunkSizeWarningLimit: 4000, target: 'es2022' },
  },
  themeConfig: {
    logo,
    search: { provider: 'local', options: search },
    outline: [2, 3],
    nav: Object.entries(headerLinks).map(([text, link]) => page(text, link)),
    sidebar,
    // theme/site-layout.vue shows it.
    siteFooter: footer,
  },
});
