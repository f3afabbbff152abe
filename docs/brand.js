// What the guides and the API reference have in common. The logo and the colour come from the dashboard, and the address of
// the repository from Git. A link that begins with a slash is relative to the site's base.
import { readFileSync } from 'node:fs';
// biome-ignore lint/correctness/useImportExtensions: the file has this extension
import { repositorySite } from '../.config/pm.mjs';

const dashboardFile = (name) => readFileSync(new URL(`../apps/dashboard/${name}`, import.meta.url), 'utf8');

/** The address of the repository, or undefined if it has none. */
export const repository = repositorySite();
/** The logo as a URL. */
export const logo = `data:image/svg+xml;base64,${btoa(dashboardFile('public/synod.svg'))}`;
// The colour of links on a light and on a dark background.
const [light, dark] = dashboardFile('src/styles/theme.css').match(/(?<=--leader: )#\w+/g) ?? [];
if (dark === undefined) throw new Error("the dashboard's theme.css must set --leader for light and for dark");

/** A style sheet that changes the variables of VitePress's default theme. */
export const colours = `
html:root {
  --vp-c-brand-1: ${light};
  --vp-c-brand-2: color-mix(in srgb, ${light} 85%, black);
  --vp-c-brand-3: ${light};
  --vp-c-brand-soft: color-mix(in srgb, var(--vp-c-brand-1) 14%, transparent);
  --vp-code-lang-color: var(--vp-c-text-2);
}
html:root.dark {
  --vp-c-brand-1: ${dark};
  --vp-c-brand-2: color-mix(in srgb, ${dark} 85%, white);
  --vp-button-brand-hover-bg: color-mix(in srgb, ${light} 85%, black);
}`;

/** The themes of code blocks. The default themes have less contrast than WCAG 1.4.3 requires. */
export const codeThemes = { light: 'github-light-high-contrast', dark: 'github-dark-default' };

/** The links in the header, by their text. */
export const headerLinks = {
  Guide: '/guide/getting-started',
  Deploy: '/guide/deployment',
  Playground: '/playground',
  API: '/api/',
  ...(repository === undefined ? {} : { Repository: repository }),
};

/** The footer as HTML. .vitepress/notices.js writes the two files. */
export const footer =
  'Synod is released under the <a href="/license.txt">MIT License</a>.<br><a href="/notices.txt">Third-party licenses</a>';
