// `npm run tool -- release:dry`: shows what a release would do. In a temporary clone of the last commit, the pending changesets
// are converted to versions and changelogs, then every public package is built, packed and checked.
import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { cleanEnvironment, repositorySite, root, say, setup } from './pm.mjs';

await setup();
const scratch = fs.mkdtempSync(path.join(os.tmpdir(), 'synod-dry-'));
process.on('exit', () => fs.rmSync(scratch, { recursive: true, force: true }));
const clone = path.join(scratch, 'synod');

execFileSync('git', ['clone', '--quiet', '--no-hardlinks', root, clone]);
// Changesets always compares with the branch `main`, whichever branch is checked out here.
execFileSync('git', ['checkout', '--quiet', '-B', 'main'], { cwd: clone });
const site = repositorySite();
if (site === undefined) say('the remote origin is not a web site, so the packages link to no repository');
else execFileSync('git', ['remote', 'set-url', 'origin', site], { cwd: clone });
const uncommitted = execFileSync('git', ['status', '--porcelain'], { cwd: root, encoding: 'utf8' });
if (uncommitted !== '') say('there are uncommitted changes: the dry run shows the last commit, without them');
pnpmInClone('install', '--frozen-lockfile', '--prefer-offline', '--reporter=silent');

say('changes that the pending changesets describe');
pnpmInClone('exec', 'changeset', 'status', '--verbose');
// The check `release` below no longer finds the changesets.
pnpmInClone('exec', 'node', '.config/release-pending.mjs');
say('new versions and changelogs');
// Changesets fails if nothing is pending, as before the first release.
const pending = fs
  .readdirSync(path.join(clone, '.changeset'))
  .filter((name) => /(?<!^README)\.md$/.test(name));
if (pending.length > 0) pnpmInClone('exec', 'changeset', 'version');
// The lock file must match the new versions, which the packages include.
pnpmInClone('install', '--no-frozen-lockfile', '--prefer-offline', '--reporter=silent');
pnpmInClone('--dir', '.config', 'run', 'release:first');
execFileSync('git', ['add', '--all'], { cwd: clone });
execFileSync('git', ['--no-pager', 'diff', '--cached', '--stat'], { cwd: clone, stdio: 'inherit' });
say('building and checking the packages');
pnpmInClone('--dir', '.config', 'run', 'release:first', '--check');
pnpmInClone('--dir', '.config', 'run', 'check:tidy');
pnpmInClone('exec', 'turbo', 'run', 'build', '--output-logs=errors-only');
pnpmInClone('--dir', '.config', 'run', 'declarations');
pnpmInClone('--dir', '.config', 'run', 'check:release');
say('the dry run succeeded; nothing was published, and nothing was changed here');

function pnpmInClone(...args) {
  const { status } = spawnSync(process.execPath, [path.join(clone, '.config', 'pm.mjs'), ...args], {
    cwd: clone,
    stdio: 'inherit',
    env: cleanEnvironment(),
  });
  if (status === 0) return;
  say(`the dry run stopped: pnpm ${args.join(' ')} failed`);
  process.exit(1);
}
