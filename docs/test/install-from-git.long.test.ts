/** Installs the program from this repository's git URL, as the README says. It gets the last commit, and needs a registry. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readdir, writeFile } from 'node:fs/promises';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { cleanUp, skipWithout, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterEach, expect, it } from 'vitest';

const run = promisify(execFile);
const repository = new URL('../..', import.meta.url);
const { SYNOD_RUNTIMES = '', SYNOD_REGISTRY_CA_CERTS, PATH } = process.env;
const runtimes = [process.execPath, ...SYNOD_RUNTIMES.split(delimiter).filter(Boolean)];

afterEach(cleanUp);

it.for(runtimes)(
  'installs synod from a git URL, and runs the demo with %s',
  { timeout: 900_000 },
  async (node, test) => {
    if (!existsSync(new URL('.git', repository))) skipWithout(test, 'a git repository');
    const cwd = await temporaryDirectory('git-install');
    const env = {
      ...process.env,
      PATH: dirname(node) + delimiter + PATH,
      NODE_EXTRA_CA_CERTS: SYNOD_REGISTRY_CA_CERTS,
    };
    await writeFile(join(cwd, 'package.json'), '{}');
    await run(`npm install --no-audit git+${repository.href.replace(/\/$/, '')}`, { cwd, env, shell: true });
    const { stdout } = await run('npx --no synod demo --smoke', { cwd, env, shell: true });
    expect(stdout).toContain('each once and in order');
    const program = await readdir(join(cwd, 'node_modules/synod-workspace/apps/cluster'));
    expect(program).not.toContain('src');
    expect(await readdir(join(cwd, 'node_modules/synod-workspace/apps/cluster/dist/dashboard'))).toContain(
      'index.html',
    );
  },
);
