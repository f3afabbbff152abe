import { expect, it } from 'vitest';
import { applicationBugs } from '../applications/application-bugs.js';
import { run as simulateCommand } from '../command.js';
import { deployBugs } from '../runtime/deploy-bugs.js';
import { nodeBugs } from '../runtime/node-bugs.js';
import { runtimeBugs } from '../runtime/runtime-bugs.js';
import { bugBank } from './bug-bank.js';
import { paxosBugs } from './paxos-bugs.js';
import { inRaft, loadChanged, type SourceChange } from './planted-bug.js';

interface Build {
  readonly packageName: string;
  readonly entry: string;
  readonly changes: SourceChange[];
}

it.each([
  ['Raft', bugBank],
  ['Multi-Paxos', paxosBugs],
  ['the runtime', runtimeBugs],
  ['deploys', deployBugs],
  ['whole nodes', nodeBugs],
  ['applications', applicationBugs],
])('all planted bugs of %s apply to the current source, and have unique names', async (_, bugs) => {
  expect(new Set(bugs.map(({ name }) => name)).size).toBe(bugs.length);
  // Bugs in different files of a package share a build, because a build for each would take several times as long.
  const builds: Build[] = [];
  for (const { source } of bugs) {
    const files = source.changes.map(({ file }) => file);
    const shared = builds.find(
      ({ packageName, entry, changes }) =>
        packageName === source.packageName &&
        entry === source.entry &&
        !changes.some(({ file }) => files.includes(file)),
    );
    if (shared === undefined) builds.push({ ...source, changes: [...source.changes] });
    else shared.changes.push(...source.changes);
  }
  for (const { packageName, entry, changes } of builds)
    await expect(loadChanged(packageName, entry, changes)).resolves.toBeDefined();
});

it('a bug is refused if its text no longer exists in the source', async () => {
  const gone = { file: 'raft/log.ts', from: 'no such text', to: '' };
  await expect(inRaft('gone', '', gone).load()).rejects.toThrow(/exactly once/);
});

it('an unknown name is refused with a list of the bugs', async () => {
  await expect(simulateCommand(['--runtime', '--bugs', 'misspelt'])).rejects.toThrow(
    /unknown bug misspelt.*read-without-barrier/,
  );
});
