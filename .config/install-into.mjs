// `npm run install-into -- DIRECTORY PACKAGES`: installs packages of this repository into another project, without a
// registry. Each one that they depend on becomes a dependency of the project too, so that npm does not look for it there.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { parseArgs } from 'node:util';
import { cleanEnvironment, root, say, setup, tryPnpm, workspaces } from './pm.mjs';

/** Where the project keeps the tarballs, which every later `npm install` needs. */
const vendor = 'vendor/synod';
const otherLockFiles = ['pnpm-lock.yaml', 'yarn.lock', 'bun.lock', 'bun.lockb'];
const published = workspaces().filter(({ manifest }) => manifest.private !== true);
const manifests = new Map(published.map(({ name, manifest }) => [name, manifest]));
const shortNames = published.map(({ name }) => name.replace('@synod/', '')).sort();

const usage = `Usage: npm run install-into -- DIRECTORY PACKAGES... [--save-dev] [--no-build]

Installs packages from this clone into the npm project in DIRECTORY, which is created if necessary.

  npm run install-into -- ../my-app balancer     then: import { Balancer } from '@synod/balancer'
  npm run install-into -- ../my-app raft node    an engine, and a node that runs it
  npm run install-into -- ../my-app synod        jobs, locks and replicated state

The packages and those that they depend on are built, packed into DIRECTORY/${vendor}, and named in its
package.json. Commit that folder with your project, which then no longer needs this clone. Run the command again to
add a package. Each run also updates the packages that earlier runs have installed.

Packages, with or without "@synod/":
  ${shortNames.slice(0, 8).join(', ')},
  ${shortNames.slice(8).join(', ')}

Options:
  -D, --save-dev  adds the packages to devDependencies
  --no-build      packs the last build, even if the sources have changed since
`;

await main();

async function main() {
  const { project, names, options } = readArguments();
  checkProject(project);
  const { production, development } = choosePackages(project, names, options['save-dev']);
  const all = [...production, ...development];
  await setup();
  if (!options['no-build']) await build(all);
  const tarballs = await pack(all, project);
  say(`installing into ${project}`);
  createManifest(project);
  const filesOf = (chosen) => chosen.map((name) => `./${vendor}/${tarballs.get(name)}`);
  install(project, '--save-prod', filesOf(production));
  install(project, '--save-dev', filesOf(development));
  removeOldTarballs(project, tarballs);
  say(`installed ${names.join(', ')}; keep ${vendor} with your project, because npm installs from there`);
}

function readArguments() {
  const flag = { type: 'boolean' };
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: { 'save-dev': { ...flag, short: 'D' }, 'no-build': flag, help: { ...flag, short: 'h' } },
    });
    if (values.help) {
      process.stdout.write(usage);
      process.exit(0);
    }
    const [directory, ...names] = positionals;
    if (names.length === 0) throw new Error("name your project's directory, and then at least one package");
    // npm runs a script in the root of the clone, and stores the user's directory in INIT_CWD.
    const project = path.resolve(process.env.INIT_CWD ?? '.', directory);
    return { project, names: names.map(fullName), options: values };
  } catch (error) {
    fail(`${error.message}\n\n${usage}`, 2);
  }
}

function fullName(given) {
  const name = [given, `@synod/${given}`].find((each) => manifests.has(each));
  if (name === undefined) throw new Error(`there is no package called ${given}`);
  return name;
}

function checkProject(project) {
  if (`${project}${path.sep}`.startsWith(`${root}${path.sep}`))
    fail(`${project} is inside this clone: choose a directory outside, such as ../my-app`, 2);
  if (fs.existsSync(project) && !fs.statSync(project).isDirectory())
    fail(`${project} is a file: name the directory that contains your package.json`, 2);
  const lockFile = [project, ...parentsOf(project)]
    .flatMap((directory) => otherLockFiles.map((file) => path.join(directory, file)))
    .find((file) => fs.existsSync(file) && isManagedFrom(path.dirname(file), project));
  if (lockFile !== undefined)
    fail(
      `${project} uses ${lockFile}, but this command uses npm: run it on an empty directory, copy ${vendor} and ` +
        "the dependencies from there, and repeat them in your package manager's overrides",
      2,
    );
}

function parentsOf(directory) {
  const parent = path.dirname(directory);
  return parent === directory ? [] : [parent, ...parentsOf(parent)];
}

/** A lock file in a parent directory counts only in the root of a workspace, and not for a new project. */
function isManagedFrom(directory, project) {
  if (directory === project) return true;
  if (!fs.existsSync(path.join(project, 'package.json'))) return false;
  return fs.existsSync(path.join(directory, 'pnpm-workspace.yaml')) || 'workspaces' in readProject(directory);
}

/** Includes the packages of earlier runs, because two builds can differ although their versions are equal. */
function choosePackages(project, names, isForDevelopment) {
  const { dependencies = {}, devDependencies = {} } = readProject(project);
  const installed = (section) => [...manifests.keys()].filter((name) => section[name]?.includes(vendor));
  const production = withDependencies([...installed(dependencies), ...(isForDevelopment ? [] : names)]);
  const others = withDependencies([...installed(devDependencies), ...names]);
  return { production, development: others.filter((name) => !production.includes(name)) };
}

function readProject(project) {
  const file = path.join(project, 'package.json');
  if (!fs.existsSync(file)) return {};
  try {
    // Like npm, TextDecoder ignores a byte order mark.
    const manifest = JSON.parse(new TextDecoder().decode(fs.readFileSync(file)));
    if (manifest?.constructor !== Object) throw new Error('it must contain a JSON object');
    return manifest;
  } catch (error) {
    fail(`cannot read ${file}: ${error.message}`, 2);
  }
}

function withDependencies(names) {
  const found = new Set(names);
  for (const name of found)
    for (const other of Object.keys(manifests.get(name).dependencies ?? {}))
      if (manifests.has(other)) found.add(other);
  return [...found].sort();
}

async function build(names) {
  say(`building ${names.join(', ')}`);
  const filters = filtersFor([...names, '@synod/tools']);
  await runPnpm('the build', ['exec', 'turbo', 'run', 'build', 'declarations', ...filters]);
}

/** Returns the file name of each package's tarball. It contains a hash, because npm caches a tarball by its name. */
async function pack(names, project) {
  const folder = path.join(project, vendor);
  say(`packing into ${folder}`);
  try {
    fs.mkdirSync(folder, { recursive: true });
  } catch (error) {
    fail(`cannot create ${folder}: ${error.message}`);
  }
  await runPnpm('packing', ['--recursive', ...filtersFor(names), 'pack', '--pack-destination', folder]);
  const tarballs = new Map();
  for (const name of names) {
    const stem = `${name.replace('@synod/', 'synod-')}-${manifests.get(name).version}`;
    const packed = path.join(folder, `${stem}.tgz`);
    const hash = createHash('sha256').update(fs.readFileSync(packed)).digest('hex');
    tarballs.set(name, `${stem}-${hash.slice(0, 8)}.tgz`);
    fs.renameSync(packed, path.join(folder, tarballs.get(name)));
  }
  return tarballs;
}

function filtersFor(names) {
  return names.map((name) => `--filter=${name}`);
}

async function runPnpm(what, args) {
  const { code, output } = await tryPnpm(args);
  if (code === 0) return;
  process.stderr.write(output);
  fail(`${what} failed with exit code ${code}`);
}

/** Without a package.json, npm would install into a project in a parent directory. */
function createManifest(project) {
  const file = path.join(project, 'package.json');
  if (fs.existsSync(file)) return;
  fs.writeFileSync(file, `${JSON.stringify({ private: true, type: 'module' }, null, 2)}\n`);
}

function install(project, saveFlag, files) {
  if (files.length === 0) return;
  // On Windows, npm is a batch file and needs a shell. No argument needs quotes, because the paths are relative.
  const { status } = spawnSync(`npm install ${saveFlag} --no-audit --no-fund ${files.join(' ')}`, {
    shell: true,
    cwd: project,
    stdio: 'inherit',
    env: cleanEnvironment(),
  });
  if (status !== 0)
    fail(`npm could not install into ${project}; run the same command again once the cause is gone`);
}

function removeOldTarballs(project, tarballs) {
  const current = [...tarballs.values()];
  for (const file of fs.readdirSync(path.join(project, vendor)))
    if (/^synod-.*-[0-9a-f]{8}\.tgz$/.test(file) && !current.includes(file))
      fs.rmSync(path.join(project, vendor, file));
}

function fail(text, code = 1) {
  say(text);
  process.exit(code);
}
