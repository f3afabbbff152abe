// Checks the rules for versions, by releasing real changesets in a copy of the manifests. Part of release-check.mjs.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import * as fs from 'node:fs';
import { createRequire } from 'node:module';
import * as path from 'node:path';
import { promisify } from 'node:util';
import { readJson, root, workspaces } from './pm.mjs';

const changesets = createRequire(import.meta.url).resolve('@changesets/cli/bin.js');
const published = workspaces().filter(({ manifest }) => manifest.private !== true);
/** Each of these packages has a version of its own. */
const independent = ['balancer', 'core', 'integrity', 'paxos', 'raft', 'transport-ws'].map(
  (name) => `@synod/${name}`,
);
/** This entry point is stable too, but users do not need it, so it is not in the API reference. */
const sharedHelpers = '@synod/core/toolkit';
/** These share one version, because they use each other's internal entry points. */
const together = published.map(({ name }) => name).filter((name) => !independent.includes(name));
/** Before 1.0, a range such as `^0.1.0` excludes the next minor version. */
const isBeforeOne = versionOf('@synod/core').startsWith('0.');
/** Until then, these need a minor version whenever `core` gets one. `synod` stands for all that share its version. */
const followCore = [...independent.filter((name) => name !== '@synod/core'), 'synod'];

/** Checks which packages a changeset releases. Creates its copies in `folder`. */
export async function checkReleases(folder) {
  for (const name of independent) {
    const released = await release(folder, [changeset(name, 'patch')]);
    assert.deepEqual([...released.keys()], [name], `a patch of ${name} must release no other package`);
  }
  const afterRaft = await release(folder, [changeset('@synod/raft', 'minor')]);
  assert.deepEqual(
    independent.filter((name) => afterRaft.has(name)),
    ['@synod/raft'],
    'a feature release of @synod/raft must release none of the other five',
  );
  const [major, minor, patch] = versionOf('synod').split('.').map(Number);
  for (const [name, kind, version] of [
    ['@synod/etcd-client', 'patch', `${major}.${minor}.${patch + 1}`],
    ['@synod/simulator', 'minor', `${major}.${minor + 1}.0`],
  ])
    assert.deepEqual(
      await release(folder, [changeset(name, kind)]),
      new Map(together.map((each) => [each, version])),
    );
  if (!isBeforeOne) return;
  const minors = followCore.map((name) => changeset(name, 'minor'));
  const ofCore = changeset('@synod/core', 'minor');
  assert.deepEqual(missingMinors(afterRaft), []);
  assert.deepEqual(missingMinors(await release(folder, [ofCore])), followCore);
  assert.deepEqual(missingMinors(await release(folder, [ofCore, ...minors])), []);
}

/** Checks that the pending changesets release no minor version of `core` as a patch of its dependents. */
export async function checkPending(folder) {
  const directory = path.join(root, '.changeset');
  const pending = fs
    .readdirSync(directory)
    .filter((file) => file.endsWith('.md') && file !== 'README.md')
    .map((file) => fs.readFileSync(path.join(directory, file), 'utf8'));
  if (!isBeforeOne || pending.length === 0) return;
  const missing = missingMinors(await release(folder, pending));
  assert.ok(
    missing.length === 0,
    `the changesets release a minor version of @synod/core, but not of ${missing.join(', ')}, so "npm update" would ` +
      'install several copies of core: add a minor changeset for these packages, or release core as a patch if its change breaks nothing',
  );
}

/** Checks the ranges with which a packed manifest depends on the other packages. */
export function checkRanges({ name, version, dependencies, peerDependencies }) {
  for (const [other, range] of Object.entries({ ...dependencies, ...peerDependencies })) {
    if (independent.includes(other)) assert.equal(range, `^${versionOf(other)}`, `the range of ${other}`);
    if (!together.includes(other)) continue;
    assert.ok(together.includes(name), `an independent package must not depend on ${other}`);
    assert.equal(range, version, `${other} must be pinned to the same version`);
  }
  if (together.includes(name)) return;
  // Nothing keeps a user from combining any two versions, so every entry point must be stable.
  const { directory, manifest } = published.find((each) => each.name === name);
  const { entryPoints } = readJson(path.join(root, directory, 'typedoc.json'));
  const undocumented = Object.entries(manifest.exports)
    .filter(([entry]) => path.posix.join(name, entry) !== sharedHelpers)
    .flatMap(([, target]) => target['@synod/source'] ?? [])
    .filter((source) => source.includes('internal') || !entryPoints.includes(path.posix.normalize(source)));
  assert.deepEqual(undocumented, [], 'every entry point must be public, and in the API reference');
}

/** Returns the packages that get at most a patch, although `core` gets more. */
function missingMinors(released) {
  const seriesOf = (version) => version.split('.', 2).join('.');
  const exceedsPatch = (name) =>
    released.has(name) && seriesOf(released.get(name)) !== seriesOf(versionOf(name));
  return exceedsPatch('@synod/core') ? followCore.filter((name) => !exceedsPatch(name)) : [];
}

function changeset(name, kind) {
  return `---\n'${name}': ${kind}\n---\n\nA change.\n`;
}

/** Runs `changeset version` with these texts as changesets. Returns the new version of each package that it releases. */
async function release(folder, texts) {
  const copy = fs.mkdtempSync(path.join(folder, 'versions-'));
  const manifests = workspaces().map(({ directory }) => `${directory}/package.json`);
  for (const file of [...manifests, 'package.json', 'pnpm-workspace.yaml', '.changeset/config.json'])
    fs.cpSync(path.join(root, file), path.join(copy, file));
  for (const [index, text] of texts.entries())
    fs.writeFileSync(path.join(copy, `.changeset/trial-${index}.md`), text);
  await promisify(execFile)(process.execPath, [changesets, 'version'], { cwd: copy });
  const released = new Map(
    published
      .map(({ directory }) => readJson(path.join(copy, directory, 'package.json')))
      .filter((manifest) => manifest.version !== versionOf(manifest.name))
      .map((manifest) => [manifest.name, manifest.version]),
  );
  // Jest would take the copied manifests for packages.
  fs.rmSync(copy, { recursive: true });
  return released;
}

function versionOf(name) {
  return published.find((each) => each.name === name).manifest.version;
}
