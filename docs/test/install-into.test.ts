/** Installs packages from this clone into a new project, as the README says, and without a registry. */
import { execFile } from 'node:child_process';
import { cp, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { cleanUp, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterEach, expect, it } from 'vitest';

const run = promisify(execFile);
const script = fileURLToPath(new URL('../../.config/install-into.mjs', import.meta.url));
// A build would replace files that other tests are using.
const installInto = (...args: string[]) => run(process.execPath, [script, '--no-build', ...args]);

afterEach(cleanUp);

it('installs only what is needed, in two runs, and a copy of the project can install it again', async () => {
  const directory = await temporaryDirectory('install');
  const project = join(directory, 'my app');
  // A lock file of a parent that is not a workspace, and a byte order mark, are no obstacles.
  await writeFile(join(directory, 'yarn.lock'), '');
  await installInto(project, 'raft');
  const file = join(project, 'package.json');
  await writeFile(file, `\uFEFF${await readFile(file, 'utf8')}`);
  await installInto(project, '--save-dev', '@synod/paxos');
  const manifest = JSON.parse(await readFile(file, 'utf8'));
  expect(Object.keys(manifest.dependencies)).toEqual(['@synod/core', '@synod/raft']);
  expect(Object.keys(manifest.devDependencies)).toEqual(['@synod/paxos']);
  expect(await readdir(join(project, 'vendor/synod'))).toHaveLength(3);

  const copy = join(directory, 'copy');
  await cp(project, copy, { recursive: true, filter: (file) => !file.endsWith('node_modules') });
  await rm(project, { recursive: true });
  await run('npm install --offline --cache=cache --no-audit', { cwd: copy, shell: true });
  const program = `import { createRaftEngine } from '@synod/raft';
    import { createMultiPaxosEngine } from '@synod/paxos';
    console.log(createRaftEngine.name, createMultiPaxosEngine.name);`;
  await writeFile(join(copy, 'main.js'), program);
  const { stdout } = await run(process.execPath, ['main.js'], { cwd: copy });
  expect(stdout).toBe('createRaftEngine createMultiPaxosEngine\n');
});

it('refuses an unknown package, and lists the known ones', async () => {
  const project = await temporaryDirectory('install');
  await expect(installInto(project, 'rafts')).rejects.toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/no package called rafts[\s\S]*paxos, raft/),
  });
});

it.each([
  [{ 'apps/a/package.json': 'null' }, /package.json: it must contain a JSON object/],
  [{ 'apps/a/bun.lock': '' }, /bun.lock, but this command uses npm/],
  [{ 'apps/a/package.json': '{}', 'pnpm-lock.yaml': '', 'pnpm-workspace.yaml': '' }, /pnpm-lock.yaml, but/],
  [
    { 'apps/a/package.json': '{}', 'yarn.lock': '', 'package.json': '{"workspaces":["apps/*"]}' },
    /yarn.lock, but/,
  ],
])('refuses a project with the files %j', async (files, message) => {
  const directory = await temporaryDirectory('install');
  const project = join(directory, 'apps/a');
  await mkdir(project, { recursive: true });
  for (const [name, text] of Object.entries(files)) await writeFile(join(directory, name), text);
  await expect(installInto(project, 'raft')).rejects.toMatchObject({
    code: 2,
    stderr: expect.stringMatching(message),
  });
});
