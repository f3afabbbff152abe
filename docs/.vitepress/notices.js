// Writes the license notices of everything that the site serves from other projects into one file. The dashboard's
// build does that with Vite's option `build.license`, which the older Vite of VitePress lacks. Synod's own license is a
// second file.
import { readFileSync, realpathSync } from 'node:fs';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
// biome-ignore lint/correctness/useImportExtensions: the file has this extension
import { readJson } from '../../.config/pm.mjs';
// biome-ignore lint/correctness/useImportExtensions: the file has this extension
import { licenseOf } from '../../.config/release-libraries.mjs';

/** Name of the file, in the site's root directory. */
export const noticesFile = 'notices.txt';

const introduction = `# Third-party licenses

This site contains code and fonts of the projects below.
The icons of VitePress are from Lucide (ISC, https://lucide.dev/license).`;

/** Returns a plugin for Vite that adds both files to the site. */
export function notices() {
  return {
    name: 'notices',
    apply: (config) => !config.build?.ssr,
    generateBundle(_options, bundle) {
      const libraries = new Set([...bundledLibraries(bundle), ...copiedLibraries()]);
      const sections = [...libraries].map(noticeOf).sort();
      const source = `${[introduction, ...sections].join('\n\n')}\n`;
      this.emitFile({ type: 'asset', fileName: noticesFile, source });
      const license = readFileSync(new URL('../../LICENSE', import.meta.url));
      this.emitFile({ type: 'asset', fileName: 'license.txt', source: license });
    },
  };
}

/** Returns the directories of the libraries in the scripts and style sheets, including those of the playground. */
function bundledLibraries(bundle) {
  const modules = Object.values(bundle).flatMap((file) => file.moduleIds ?? []);
  // Rollup's plugins put a null character before the ids of the modules that they generate.
  const directories = modules.flatMap((id) => /[^\0]*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id) ?? []);
  return directories.map((directory) => realpathSync(directory));
}

/** Returns the directories of the libraries whose files reach the site without being a module of the bundle. */
function copiedLibraries() {
  const installed = (name) =>
    realpathSync(fileURLToPath(new URL(`../node_modules/${name}`, import.meta.url)));
  const typedoc = installed('typedoc');
  // TypeDoc's script contains lunr. VitePress ships the font Inter without its license.
  return [typedoc, realpathSync(path.join(typedoc, '../lunr')), installed('@fontsource/inter')];
}

function noticeOf(library) {
  const manifest = readJson(path.join(library, 'package.json'));
  const text = licenseOf(library) ?? declaredLicense(manifest);
  return `## ${manifest.name} ${manifest.version}\n\n${text}`;
}

/** Describes the license of a library that is published without a license file. */
function declaredLicense({ name, license, author }) {
  if (license === undefined || author === undefined)
    throw new Error(`the site contains ${name}, which has no license file and lacks "license" or "author"`);
  return `Author: ${author.name ?? author}\nLicense: ${license} (https://spdx.org/licenses/${license}.html)`;
}
