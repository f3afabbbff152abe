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
/** These are stable too, but users do not need them, so they are not in the API reference. */
const sharedHelpers = ['@synod/core/engine-parts', '@synod/core/toolkit'];
/** These share one version, because they use each other's internal entry points. */
const together = published.map(({ name }) => name).filter((name) => !independent.includes(name));

/** Checks which packages a changeset releases. Creates its copies in `folder`. */
export async function checkReleases(folder) {
  for (const name of independent) {
    const released = await release(folder, name, 'patch');
    assert.deepEqual([...released.keys()], [name], `a patch of ${name} must release no other package`);
  }
  const afterRaft = await release(folder, '@synod/raft', 'minor');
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
    assert.deepEqual(await release(folder, name, kind), new Map(together.map((each) => [each, version])));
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
    .filter(([entry]) => !sharedHelpers.includes(path.posix.join(name, entry)))
    .flatMap(([, target]) => target['@synod/source'] ?? [])
    .filter((source) => source.includes('internal') || !entryPoints.includes(path.posix.normalize(source)));
  assert.deepEqual(undocumented, [], 'every entry point must be public, and in the API reference');
}

/** Runs `changeset version` with one changeset. Returns the new version of each package that it releases. */
async function release(folder, name, kind) {
  const copy = fs.mkdtempSync(path.join(folder, 'versions-'));
  const manifests = workspaces().map(({ directory }) => `${directory}/package.json`);
  for (const file of [...manifests, 'package.json', 'pnpm-workspace.yaml', '.changeset/config.json'])
    fs.cpSync(path.join(root, file), path.join(copy, file));
  fs.writeFileSync(path.join(copy, '.changeset/trial.md'), `---\n'${name}': ${kind}\n---\n\nA change.\n`);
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
