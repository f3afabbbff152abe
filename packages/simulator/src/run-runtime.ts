/** Runs one simulation of the real runtime: faults under load, then recovery, then the final checks. */

import {
  type EngineMessage,
  FingerprintBuilder,
  type GroupId,
  isSynodError,
  type NodeId,
  type NodeStorage,
  Random,
  type StateMachine,
  votersOf,
} from '@synod/core';
import { parseKnown, parseObject } from '@synod/core/internal';
import type { SimulatedDrive } from '@synod/testing';
import { injectFault } from './inject-fault.js';
import { RuntimeCluster } from './runtime-cluster.js';
import type { RuntimeNode } from './runtime-node.js';
import type { RuntimeFault, RuntimeScript } from './runtime-script.js';
import { drawnWal, type OpenStorage, type RuntimeSubject } from './runtime-subject.js';
import { describeError, type LogListener, promiseSettler, type RuntimeFinding, World } from './world.js';

/** Options of {@link runRuntime}. */
export interface RuntimeRunOptions {
  /** Receives the log of the run, line by line. */
  readonly log?: LogListener | undefined;
}

/** Result of a run. */
export interface RuntimeReport {
  /** The script that was run. */
  readonly script: RuntimeScript;
  /** The first violated rule, if any. */
  readonly finding: RuntimeFinding | undefined;
  /** Hash of all events. Equal scripts give equal hashes. */
  readonly traceHash: string;
  /** Ids of the nodes. The faults of the script identify a node by its position in this list. */
  readonly nodes: readonly NodeId[];
  /** Virtual time in milliseconds. */
  readonly virtualMs: number;
  /** Number of events. */
  readonly events: number;
  /** Number of client operations that were answered. */
  readonly answered: number;
  /** Virtual milliseconds from the repair of the nodes until the cluster had recovered. */
  readonly recoveryMs: number;
  /** Number of injected faults, by kind. */
  readonly faults: Readonly<Record<string, number>>;
  /** Number of times that each situation was reached. */
  readonly coverage: Readonly<Record<string, number>>;
}

/** Time allowed for undoing the injected faults after the fault injection phase, in virtual milliseconds. */
const repairMs = 500;

/**
 * Runs a script on the real runtime, in virtual time.
 *
 * @param script - Seed and faults; see `drawRuntimeScript`.
 * @param subject - Engine, storage, state machine and clients.
 * @param options - Receiver of the log.
 * @returns The result. Violated rules are reported in it, not thrown.
 */
export async function runRuntime<Message extends EngineMessage, State extends StateMachine<Result>, Result>(
  script: RuntimeScript,
  subject: RuntimeSubject<Message, State, Result>,
  options: RuntimeRunOptions = {},
): Promise<RuntimeReport> {
  parseKnown(options, 'options', ['log']);
  parseObject(script, 'script');
  parseObject(subject, 'subject');
  const world = new World(promiseSettler(), options.log);
  const cluster = new RuntimeCluster(subject, world, new Random(script.seed).fork('runtime'), script.nodes);
  const run = new RuntimeRun(script, cluster);
  await world.runUntil(run.run(subject.storage ?? drawnWal()));
  return {
    script,
    finding: world.finding,
    traceHash: world.traceHash(),
    nodes: cluster.nodes.map(({ id }) => id),
    virtualMs: world.nowMs,
    events: world.events,
    answered: run.answered,
    recoveryMs: run.recoveryMs,
    faults: world.faults.counts(),
    coverage: world.coverage.counts(),
  };
}

class RuntimeRun {
  recoveryMs = 0;
  readonly #script: RuntimeScript;
  readonly #cluster: RuntimeCluster;
  #isOver = false;
  #clients = 0;

  constructor(script: RuntimeScript, cluster: RuntimeCluster) {
    this.#script = script;
    this.#cluster = cluster;
  }

  get answered(): number {
    return this.#cluster.workloads.reduce((sum, workload) => sum + workload.answered(), 0);
  }

  async run(openStorage: OpenStorage): Promise<void> {
    const { world, founders, nodes } = this.#cluster;
    // Skipped for a cluster with one founding member, where starting alone is not a misconfiguration.
    if (this.#script.startsAlone && founders.length > 1) {
      const areAllAlone = new Random(this.#script.seed).fork('alone').chance(0.5);
      await (areAllAlone ? this.#startAllAlone() : this.#startOneAlone());
    }
    for (const node of founders) void node.start();
    this.#startClients();
    for (const fault of this.#script.faults) this.#plan(fault);
    await world.pause(this.#script.durationMs);
    world.log('', () => 'all faults end');
    this.#cluster.endFaults();
    this.#cluster.network.healAll();
    await world.pause(repairMs);
    // Nodes that never joined are not started.
    for (const node of nodes) if (node.machine.process > 0) void node.repair();
    const repairedMs = world.nowMs;
    this.#isOver = true;
    const answered = this.#clientsEnd();
    await recover(this.#cluster);
    this.recoveryMs = world.nowMs - repairedMs;
    await answered;
    // The last client operations may have completed after the wait above, so wait for the replicas to converge again.
    await recover(this.#cluster);
    await this.#crashLast();
    await recover(this.#cluster);
    await checkRemovedNodes(this.#cluster);
    await checkDamage(this.#cluster, openStorage);
    await closeAll(this.#cluster);
    this.#checkHistories();
  }

  /**
   * Starts each node with itself as the only founding member and proposes commands to it, as if the list of peers had
   * been forgotten. When the nodes are then started with the right list, they must refuse that list, because their logs
   * contradict each other. An operator then replaces their disks by empty ones.
   */
  async #startAllAlone(): Promise<void> {
    const { world, founders } = this.#cluster;
    await Promise.all(founders.map((node) => node.foundAlone()));
    await world.pause(1000);
    for (const node of founders) {
      node.isMisconfigured = true;
      await node.start();
      if (node.isDown) node.replaceDisk();
      node.isMisconfigured = false;
    }
  }

  /**
   * Starts the first node with itself as the only founding member, and the others with the right list. The others must
   * not count the first node as one of their voters. An operator then replaces all disks by empty ones.
   */
  async #startOneAlone(): Promise<void> {
    const { world, founders } = this.#cluster;
    const [alone, ...others] = founders;
    if (alone === undefined) return;
    await Promise.all([alone.foundAlone(), ...others.map((node) => node.start())]);
    for (const node of founders) {
      if (node.host?.status().admission.acceptedBy.includes(alone.id) === true)
        world.fail(
          'identities checked',
          `${node.id} counts ${alone.id} towards its admission, although their founding members differ`,
        );
      node.crash('process');
      node.replaceDisk();
    }
  }

  /**
   * In half of the runs, a leader loses power while it saves the last command. The cluster must then converge without
   * further commands, because a later command could mask a bug.
   */
  async #crashLast(): Promise<void> {
    const { world, options, workloads } = this.#cluster;
    const random = new Random(this.#script.seed).fork('last crash');
    const group = random.integer(0, options.groups);
    const workload = workloads[group];
    const leader = this.#cluster.node(this.#cluster.leaderOf(group)?.replica.id ?? '');
    if (random.chance(0.5) || workload === undefined || leader === undefined) return;
    const answered = workload.operate(this.#cluster.client(options.clients, group, random));
    await Promise.race([leader.machine.nextSync(), world.pause(100)]);
    leader.crash('power');
    await world.pause(random.integer(0, 2000));
    await leader.start();
    await answered;
  }

  #plan(fault: RuntimeFault): void {
    const { world } = this.#cluster;
    world.after(fault.atMs * 1000, () => {
      injectFault(this.#cluster, fault).catch((error: unknown) =>
        world.fail('no uncaught exception', `fault ${fault.kind}: ${String(error)}`),
      );
    });
  }

  #startClients(): void {
    const { options, workloads } = this.#cluster;
    const random = new Random(this.#script.seed).fork('clients');
    const thinkMs = random.integer(5, 100);
    workloads.forEach((workload, group) => {
      for (let number = 0; number < options.clients; number++) {
        const client = this.#cluster.client(number, group, random.fork(`client ${number} of group ${group}`));
        this.#clients++;
        void (async () => {
          while (!this.#isOver) {
            await workload.operate(client);
            const silenceMs = this.#cluster.quietUntilMs - client.nowMs();
            await client.pause(Math.max(silenceMs, 0) + client.random.integer(0, 2 * thinkMs + 1));
          }
          this.#clients--;
        })().catch((error: unknown) =>
          this.#cluster.world.fail('no uncaught exception', `a client: ${describeError(error)}`),
        );
      }
    });
  }

  async #clientsEnd(): Promise<void> {
    const { world } = this.#cluster;
    const startMs = world.nowMs;
    while (this.#clients > 0) {
      if (world.nowMs - startMs > 60_000)
        return world.fail('calls settle', `${this.#clients} clients have waited for an answer for 60 s`);
      await world.pause(20);
    }
  }

  #checkHistories(): void {
    this.#cluster.workloads.forEach((workload, group) => {
      const verdict = workload.checkHistory();
      if (verdict !== undefined) this.#cluster.world.fail('history', `group ${group}: ${verdict}`);
    });
  }
}

/** Maximum time in which a cluster without faults must recover, in virtual milliseconds. */
const recoveryMsMax = 10_000;

/** Time between two checks, in virtual milliseconds. */
const pollIntervalMs = 20;

/**
 * Waits until every group has a leader and every member has applied all entries, and compares the states of the
 * members.
 *
 * @param cluster - The cluster, without faults. Its clients start no new operations.
 */
async function recover(cluster: RuntimeCluster): Promise<void> {
  const { world } = cluster;
  const startMs = world.nowMs;
  const why = () => whyNotRecovered(cluster);
  while (why() !== undefined) {
    // Random loss ends halfway through. Each lost snapshot chunk costs a retry interval, so with continuing loss a
    // correct cluster could miss any deadline.
    if (world.nowMs - startMs > recoveryMsMax / 2)
      cluster.network.pace = { ...cluster.network.pace, lossRate: 0 };
    if (world.nowMs - startMs > recoveryMsMax) {
      return world.fail('recovery', `${recoveryMsMax} ms after everything was repaired, ${why()}`);
    }
    await world.pause(pollIntervalMs);
  }
  checkStates(cluster);
}

/**
 * Closes all nodes, and checks that each `close()` resolves.
 *
 * @param cluster - The cluster after its recovery.
 */
async function closeAll(cluster: RuntimeCluster): Promise<void> {
  const { nodes, world } = cluster;
  const isOpen = (node: RuntimeNode) => node.closing > 0 || !node.isDown;
  for (let waits = 0; nodes.some(isOpen); waits++) {
    // Repeated, because a node that is not a member may still be starting.
    for (const node of nodes) void node.close();
    if (waits * pollIntervalMs > recoveryMsMax) {
      const ids = nodes.filter(isOpen).map(({ id }) => id);
      return world.fail('closes end', `close() of ${ids.join(' ')} never completes`);
    }
    await world.pause(pollIntervalMs);
  }
}

/** Returns why the cluster has not recovered yet; `undefined` if it has. */
function whyNotRecovered(cluster: RuntimeCluster): string | undefined {
  for (let group = 0; group < cluster.options.groups; group++) {
    const reason = whyGroupNotRecovered(cluster, group);
    if (reason !== undefined) return `group ${group}: ${reason}`;
  }
  return undefined;
}

function whyGroupNotRecovered(cluster: RuntimeCluster, group: GroupId): string | undefined {
  const leader = cluster.leaderOf(group)?.replica.status();
  if (leader === undefined) return 'no replica leads';
  const { commitIndex, lastIndex, term, id, membership } = leader.engine;
  if (membership.outgoingVoters.length > 0) return `${id} has not completed a membership change`;
  if (commitIndex !== lastIndex) return `${id} has committed ${commitIndex} of ${lastIndex} entries`;
  for (const member of membership.members) {
    const replica = cluster.node(member.id)?.groups.get(group)?.replica.status();
    if (replica === undefined) return `${member.id} has no open replica`;
    if (replica.appliedIndex !== commitIndex)
      return `${member.id} has applied ${replica.appliedIndex} of ${commitIndex} entries (${replica.explanation})`;
    if (replica.engine.term !== term)
      return `${member.id} is in term ${replica.engine.term}, its leader in ${term}`;
  }
  return undefined;
}

/** Checks that all members of a group have the same state as the leader. */
function checkStates(cluster: RuntimeCluster): void {
  const { world } = cluster;
  cluster.workloads.forEach((workload, group) => {
    const leader = cluster.leaderOf(group);
    if (leader === undefined) return;
    const expected = workload.hash(leader.machine);
    for (const { id } of leader.replica.status().engine.membership.members) {
      const machine = cluster.node(id)?.groups.get(group)?.machine;
      if (machine !== undefined && workload.hash(machine) !== expected)
        world.fail(
          'equal states',
          `group ${group}: ${id} has a different state than its leader ${leader.replica.id}`,
        );
    }
  });
}

/** Waits until no removed node that knows the leader has campaigned for longer than an election timeout. */
async function checkRemovedNodes(cluster: RuntimeCluster): Promise<void> {
  const { world, nodes, options } = cluster;
  const silenceMs = 2.5 * options.timing.electionTicks * options.tickMs;
  const campaigning = () =>
    nodes.find(({ id, groups, host }) =>
      [...groups.values()].some(({ replica, campaignedMs = -silenceMs }) => {
        const leader = cluster.leaderOf(replica.group)?.replica;
        if (leader === undefined || world.nowMs - campaignedMs >= silenceMs) return false;
        return (
          !leader.status().engine.membership.members.some((member) => member.id === id) &&
          votersOf(replica.status().engine.membership).includes(leader.id) &&
          host?.status().connected.includes(leader.id) === true
        );
      }),
    );
  const startMs = world.nowMs;
  for (let node = campaigning(); node !== undefined; node = campaigning()) {
    if (world.nowMs - startMs > recoveryMsMax)
      return world.fail(
        'removed nodes stay silent',
        `${node.id} still campaigns ${recoveryMsMax} ms after the recovery`,
      );
    await world.pause(pollIntervalMs);
  }
}

/**
 * Flips one bit on a copy of each node's disk, and reads the storage on it. The storage must either reject with
 * `STORAGE_CORRUPT` or `STORAGE_VERSION`, or return the same data as from the intact disk.
 *
 * @param cluster - The cluster, while its nodes run: a storage that was closed can detect damage more easily.
 */
async function checkDamage({ nodes, options, world }: RuntimeCluster, open: OpenStorage): Promise<void> {
  for (const { id, machine } of nodes) {
    const read = async (drive: SimulatedDrive) => {
      const opening = { node: id, fileSystem: drive.boot(), settings: new Random(0), reach: () => undefined };
      return digestOf(await open(opening), options.groups);
    };
    const intact = machine.drive.copyAsIs();
    // The power losses empty the page cache, which may hold unsynced data, or the byte as it was before the flip.
    intact.crash();
    const damaged = intact.copyAsIs();
    const bit = damaged.corruptBit();
    if (bit === undefined) continue;
    damaged.crash();
    const expected = await read(intact).catch((error: unknown) =>
      world.fail('nodes start', `${id} cannot read its disk after a power loss: ${describeError(error)}`),
    );
    const where = `${id}, with a flipped bit at offset ${bit.offset} of ${bit.path},`;
    try {
      if ((await read(damaged)) !== expected) world.fail('damage detected', `${where} recovers other data`);
    } catch (error) {
      if (isSynodError(error) && ['STORAGE_CORRUPT', 'STORAGE_VERSION'].includes(error.code))
        world.reach('damaged storage refused');
      else world.fail('damage detected', `${where} fails with the wrong error: ${describeError(error)}`);
    }
  }
}

/** Returns a digest of the logs and snapshots of all groups, and closes the storage. */
async function digestOf(storage: NodeStorage, groups: number): Promise<string> {
  const digest = new FingerprintBuilder().text(storage.incarnations.own);
  for (let number = 0; number < groups; number++) {
    const group = storage.group(number);
    digest.plain(group.recover());
    const snapshot = await group.openSnapshot();
    if (snapshot === undefined) continue;
    for (let offset = 0; offset < snapshot.bytesTotal; ) {
      const chunk = await snapshot.read(offset, snapshot.bytesTotal - offset);
      digest.bytes(chunk);
      offset += chunk.length;
    }
    await snapshot.close();
  }
  await storage.close();
  return digest.digest();
}
