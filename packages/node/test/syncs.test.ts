/** The files beside the log, and the directories of a new cluster, are synced before they are relied on. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { injectDiskFault } from '@synod/testing/disk-faults';
import { cleanUp, needs, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { createCluster } from '../src/backup.js';
import { writeMachineKind } from '../src/data-directory/machine-kind.js';
import { writeMemberFile } from '../src/data-directory/member-file.js';
import { Counter } from './counter.js';

afterAll(cleanUp);

const writeMembers = (directory: string, cluster: string) =>
  writeMemberFile(directory, { id: 'n1', cluster, engine: 'raft', founders: ['n1'], index: 0, members: [] });

it.each([
  ['machine', writeMachineKind],
  ['members.json', writeMembers],
])('the file %s is replaced only by content that is durable', async (file, write) => {
  const directory = await temporaryDirectory('syncs');
  await write(directory, 'earlier');
  onTestFinished(await injectDiskFault(({ name }) => (name === 'sync' ? 'EIO' : 0), undefined));
  await expect(write(directory, 'later')).rejects.toMatchObject({ code: 'EIO' });
  expect(await readFile(join(directory, file), 'utf8')).toContain('earlier');
});

it(...needs('POSIX', 'each step of creating a cluster is durable before the next begins'), async () => {
  const directory = await temporaryDirectory('syncs');
  const syncs: string[] = [];
  const restore = await injectDiskFault(
    ({ name, descriptor, fs }, data) => {
      if (name !== 'sync') return 0;
      const inodeOf = (path: string) =>
        fs.statSync(`${data.directory}/${path}`, { throwIfNoEntry: false })?.ino;
      const folders = [
        '.',
        '.restoring',
        '.restoring/unfinished',
        '.restoring/unfinished/n1',
        '.restoring/finished',
      ];
      const synced = folders.find((folder) => inodeOf(folder) === fs.fstatSync(descriptor).ino);
      const holder = folders.find((folder) => inodeOf(`${folder}/n1/machine`) !== undefined);
      if (synced && holder) data.syncs.push(`${synced} with n1 in ${holder}`);
      return 0;
    },
    { directory, syncs },
  );
  onTestFinished(restore);
  const machine = Object.assign(new Counter(), { machineKind: 'counter' });
  await createCluster({ directory, ids: ['n1'] }, async () => ({ machine }));
  expect(syncs).toEqual([
    '.restoring/unfinished/n1 with n1 in .restoring/unfinished',
    '.restoring/unfinished with n1 in .restoring/unfinished',
    '.restoring with n1 in .restoring/finished',
    '. with n1 in .',
  ]);
});
