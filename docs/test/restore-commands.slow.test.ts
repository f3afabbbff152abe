/** Runs the restore commands of the deployment guide in a shell. Shell functions take the place of the supervisors. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { cleanUp, needs, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterEach, describe, expect, it } from 'vitest';

const guide = fs.readFileSync(new URL('../guide/deployment.md', import.meta.url), 'utf8');
const blocks = guide.slice(guide.indexOf('\n## Restore\n')).match(/(?<=```bash\n)[^`]+/g) ?? [];
const ids = ['n1', 'n2', 'n3'];
/** The volume of each node is the directory `volumes/ID`. `transfer` passes the input of a container on. */
const supervisors = `
inVolume() { transfer | (cd "volumes/$1" && sh -ec "sync() { :; }; $2"); }
kubectl() { case "$*" in exec*) inVolume "n$((i + 1))" "$7";; *kubernetes.yaml) echo started;; esac; }
docker() { case "$*" in run*) shift 9; inVolume "n$i" "$1";; 'compose up'*) echo started;; esac; }
systemctl() { [ "$1" = stop ] || echo started; }
transfer() { cat; }
chown() { :; }
sync() { :; }`;

afterEach(cleanUp);

describe.each(['systemctl', 'kubectl', 'docker'])('the restore with %s', (program) => {
  it(...needs('POSIX', 'replaces the data, keeps the old data, and starts the nodes'), async () => {
    expect(await restore(program)).toEqual({ hasStarted: true, data: 'restored', oldCopies: 1 });
  });

  for (const [problem, command] of [
    ['a directory is missing', 'rm -r restored/n2'],
    ['a copy breaks off', 'transfer() { head -c 1026; }; cp() { false; }'],
  ])
    it(...needs('POSIX', `leaves the data in place, and starts nothing, if ${problem}`), async () => {
      expect(await restore(program, command)).toEqual({ hasStarted: false, data: 'old', oldCopies: 0 });
    });

  it(...needs('POSIX', 'can be run again after a failed copy'), async () => {
    const failed = `(mv restored/n2 away\n${commandsOf(program)}mv away restored/n2)`;
    expect(await restore(program, failed)).toEqual({ hasStarted: true, data: 'restored', oldCopies: 1 });
  });
});

/** Runs `preparation`, and then the block that begins with `program`. Returns what has happened to n2. */
async function restore(program: string, preparation = '') {
  const cwd = await temporaryDirectory('restore');
  const write = (directory: string, text: string) => {
    fs.mkdirSync(path.join(cwd, directory), { recursive: true });
    fs.writeFileSync(path.join(cwd, directory, 'state'), text);
  };
  for (const id of ids) {
    write(`restored/${id}`, 'restored');
    write(`volumes/${id}/data`, 'old');
  }
  const volume = path.join(cwd, 'volumes', 'n2');
  const script = [supervisors, preparation, commandsOf(program)].join('\n');
  const { stdout } = spawnSync('sh', ['-c', script], { cwd, env: { ...process.env, VOLUME: volume } });
  return {
    hasStarted: stdout.includes('started'),
    data: fs.readFileSync(path.join(volume, 'data', 'state'), 'utf8'),
    oldCopies: fs.readdirSync(volume).filter((name) => name.startsWith('data.old-')).length,
  };
}

/** Returns the block that begins with `program`, for the node n2. */
function commandsOf(program: string): string {
  const block = blocks.find((each) => each.startsWith(program)) ?? '';
  return block.replaceAll('/var/lib/synod', '"$VOLUME"').replaceAll('/ID', '/n2');
}
