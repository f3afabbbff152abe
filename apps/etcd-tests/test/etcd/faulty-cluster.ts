/** A cluster of `synod etcd` or of etcd whose processes, links, disks and clocks can be made to fail. */
import { randomInt } from 'node:crypto';
import * as fs from 'node:fs/promises';
import { runCommand, waitFor } from '@synod/testing/internal/processes';
import { expect, onTestFinished } from 'vitest';
import {
  EtcdCluster,
  type Member,
  type MemberPlace,
  nodeIds,
  restart,
  type ServerKind,
} from '../../src/etcd-cluster.js';
import { postJson } from './clients.js';
import { ProxiedNetwork } from './proxied-network.js';

/** Starts a fault of some members, and returns the function that ends it. */
export type Fault = (victims: readonly Member[]) => Promise<() => Promise<unknown>>;

/**
 * A cluster and its faults by name. `fullDisk` is missing where mounting is not permitted. etcd has neither that fault nor
 * `clockStep`, because the clock of a Go program cannot be replaced.
 */
export interface FaultyCluster {
  readonly cluster: EtcdCluster;
  readonly faults: Readonly<Record<string, Fault>>;
  /** Isolates one member until the others have discarded the log entries that it needs. */
  readonly fallBehind: Fault;
}

const ids = nodeIds(3);
const diskSize = 'size=512m';
const dayMs = 86_400_000;
/** The module to preload, which adds the offset in the file `SYNOD_CLOCK` to the wall clock. */
export const steppedClock = new URL('../../../cluster/test/stepped-clock.mjs', import.meta.url);

/** Starts a cluster that is stopped at the end of the test. To fill its disks, it keeps its files in memory. */
export async function startFaultyCluster(
  kind: ServerKind,
  { fillsDisks = true } = {},
): Promise<FaultyCluster> {
  const network = await ProxiedNetwork.open(ids);
  const disks: string[] = [];
  const unmount = () => Promise.all(disks.map((disk) => runCommand('umount', '--lazy', disk)));
  onTestFinished(() => network.close());
  const cluster = await EtcdCluster.start(kind, {
    flags: ['--snapshot-count=200'],
    prepare: async (place) => {
      if (kind === 'etcd') return await network.routeEtcd(place);
      await fs.mkdir(place.directory);
      if (fillsDisks)
        await runCommand('mount', '-t', 'tmpfs', '-o', diskSize, 'tmpfs', place.directory).then(
          () => disks.push(place.directory),
          () => {},
        );
      return withSteppedClock(network.route(place));
    },
    cleanUp: unmount,
  });
  onTestFinished(() => cluster.stop());
  const partition: Fault = (victims) => isolate(victims, network);
  const fallBehind: Fault = async (victims) => {
    const heal = await partition(victims);
    for (const other of cluster.members.filter((member) => !victims.includes(member)))
      for (let batch = 0; batch < 30; batch++)
        await Promise.all(Array.from({ length: 100 }, () => growLog(other, 1)));
    return heal;
  };
  return {
    cluster,
    fallBehind,
    faults: {
      ...(kind === 'etcd' ? {} : { clockStep }),
      kill,
      pause,
      partition,
      ...(disks.length === ids.length ? { fullDisk } : {}),
    },
  };
}

function withSteppedClock(place: MemberPlace): MemberPlace {
  const env = {
    ...place.env,
    NODE_OPTIONS: `${place.env?.NODE_OPTIONS} --import ${steppedClock}`,
    SYNOD_CLOCK: `${place.directory}.clock`,
  };
  return { ...place, env };
}

/** The start and the end of the fault are steps in opposite directions. */
const clockStep: Fault = async (victims) => {
  const setOffset = (ms: number) =>
    Promise.all(victims.map(({ directory }) => fs.writeFile(`${directory}.clock`, String(ms))));
  await setOffset(randomInt(-dayMs, dayMs));
  return () => setOffset(0);
};

const kill: Fault = async (victims) => {
  await Promise.all(victims.map((victim) => victim.process.stop()));
  return () => Promise.all(victims.map(restart));
};

const pause: Fault = async (victims) => {
  for (const victim of victims) victim.process.signal('SIGSTOP');
  return async () => {
    for (const victim of victims) victim.process.signal('SIGCONT');
  };
};

/** Clients can still reach the victims. */
async function isolate(victims: readonly Member[], network: ProxiedNetwork): ReturnType<Fault> {
  for (const { name } of victims) network.separate([name], ids);
  const reads = victims.map(({ clientUrl }) =>
    postJson(clientUrl, 'kv/range', { key: Buffer.from('any') }, 300),
  );
  for (const { status } of await Promise.allSettled(reads))
    expect(status, 'a read on an isolated member').toBe('rejected');
  return async () => network.heal();
}

/** Takes all free space, and then writes until a victim has used up what it had preallocated. */
async function fullDisk(victims: readonly Member[]): ReturnType<Fault> {
  const resize = ({ directory }: Member, size: string) =>
    runCommand('mount', '-o', `remount,${size}`, directory);
  await waitFor('a full disk', async () => {
    for (const victim of victims) {
      const { blocks, bfree, bsize } = await fs.statfs(victim.directory);
      // Fails if the node has written more in the meantime.
      await resize(victim, `size=${(blocks - bfree) * bsize}`).catch(() => {});
    }
    for (const victim of victims) {
      await growLog(victim, 500_000);
      if ((await (await fetch(`${victim.clientUrl}/v1/health`)).text()).includes('STORAGE_FULL')) return true;
    }
    return undefined;
  });
  return () => Promise.all(victims.map((victim) => resize(victim, diskSize)));
}

/** Tries to add an entry to the log without changing the store. */
async function growLog({ clientUrl }: Member, bytes: number): Promise<void> {
  const failure = [{ request_put: { key: Buffer.from('never'), value: Buffer.alloc(bytes) } }];
  await postJson(clientUrl, 'kv/txn', { failure }).catch(() => {});
}
