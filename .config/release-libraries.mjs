// Checks how a package uses the libraries of other projects: their peer dependencies, and the license notices of those
// that it bundles. Part of release-check.mjs.
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { readJson, root } from './pm.mjs';

/** Checks that the workspace in `directory` declares the peers that its dependencies require. Yarn installs no others. */
export function checkPeers(directory) {
  const manifest = readJson(path.join(root, directory, 'package.json'));
  const installed = { ...manifest.dependencies, ...manifest.optionalDependencies };
  const declared = { ...installed, ...manifest.peerDependencies };
  for (const name of Object.keys(installed)) {
    const library = readJson(path.join(root, directory, 'node_modules', name, 'package.json'));
    for (const peer of Object.keys(library.peerDependencies ?? {}))
      assert.ok(
        peer in declared || library.peerDependenciesMeta?.[peer]?.optional,
        `${name} needs the peer ${peer}, which Yarn does not install: add it to the dependencies`,
      );
  }
}

/** Checks that `dist`, the built files of the workspace in `directory`, has the license of each bundled library. */
export function checkNotices(directory, dist) {
  const files = fs.readdirSync(dist, { recursive: true });
  const textOf = (extension) =>
    files
      .filter((file) => file.endsWith(extension))
      .map((file) => fs.readFileSync(path.join(dist, file), 'utf8'))
      .join('\n');
  // esbuild names each source file in a comment. The dashboard is minified, and has no such comments.
  const named = textOf('.js').match(/(?<=^\/\/ )\S*node_modules\/(@[^/]+\/)?[^/]+/gm) ?? [];
  const libraries = [...new Set(named)].map((library) => path.join(root, directory, library));
  if (files.includes('dashboard')) libraries.push(...dashboardLibraries());
  const notices = textOf('.txt');
  for (const library of libraries) {
    const license = licenseOf(library);
    assert.ok(
      license !== undefined && notices.includes(license),
      `${path.basename(library)} is bundled without its license: let the build copy that into a .txt file in dist`,
    );
  }
}

/** Returns the text of the license file in the directory `library`, or `undefined` if there is none. */
export function licenseOf(library) {
  const license = fs.readdirSync(library).find((file) => /^licen[cs]e/i.test(file));
  return license && fs.readFileSync(path.join(library, license), 'utf8').trim();
}

function dashboardLibraries() {
  const dashboard = path.join(root, 'apps/dashboard');
  return Object.keys(readJson(path.join(dashboard, 'package.json')).dependencies)
    .filter((name) => !name.startsWith('@synod/'))
    .map((name) => path.join(dashboard, 'node_modules', name));
}
