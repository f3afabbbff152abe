// The site takes its logo and its colour from the dashboard, and the address of the repository from Git.
import { readFileSync } from 'node:fs';
// biome-ignore lint/correctness/useImportExtensions: the file has this extension
import { repositorySite } from '../.config/pm.mjs';

const dashboardFile = (name) => readFileSync(new URL(`../apps/dashboard/${name}`, import.meta.url), 'utf8');

/** The address of the repository, or undefined if it has none. */
export const repository = repositorySite();
/** The logo as a URL. */
export const logo = `data:image/svg+xml;base64,${btoa(dashboardFile('public/synod.svg'))}`;
/** The colour of links on a light and on a dark background. */
export const [light, dark] = dashboardFile('src/styles/theme.css').match(/(?<=--leader: )#\w+/g) ?? [];
if (dark === undefined) throw new Error("the dashboard's theme.css must set --leader for light and for dark");
