/** Follows the advice of the READMEs of both engines, and of their guides, while nodes crash and links fail. */
import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import {
  type ConsensusEngine,
  type EngineMessage,
  type EngineStart,
  encodeUtf8,
  type Member,
  type Membership,
  type MessageCodec,
  type NodeId,
  nextMembership,
  nextOrdinal,
  Random,
} from '@synod/core';
import { createMultiPaxosEngine, multiPaxosMessageCodec } from '@synod/paxos';
import { createRaftEngine, raftMessageCodec } from '@synod/raft';
import { SteppedCluster } from '@synod/testing';
import { describe, expect, it } from 'vitest';

type Cluster = SteppedCluster<EngineMessage>;
type Timing = { readonly electionTicks?: number; readonly lease?: { driftTicks: number } };
interface Engine {
  readonly name: string;
  create(options: EngineStart & Timing): ConsensusEngine<EngineMessage>;
  readonly codec: MessageCodec<EngineMessage>;
}

const engines: readonly Engine[] = [
  { name: 'Raft', create: createRaftEngine, codec: raftMessageCodec },
  { name: 'Multi-Paxos', create: createMultiPaxosEngine, codec: multiPaxosMessageCodec },
];
const founders = ['n1', 'n2', 'n3'];
const seeds = Array.from({ length: 20 }, (_, at) => at + 1);

it('the TypeScript blocks of "Driving an engine" are its whole program', () => {
  const read = (path: string) => readFileSync(new URL(path, import.meta.url), 'utf8');
  const codeOf = (text: string) => text.split('\n').filter((line) => line !== '' && !line.startsWith('//'));
  const blocks = read('../guide/run-an-engine.md').match(/(?<=```ts\n).*?(?=```)/gs) ?? [];
  expect(blocks.flatMap(codeOf)).toEqual(codeOf(read('../examples/engine-counter.ts')));
});

describe.each(engines)('$name', ({ create, codec }) => {
  it('applies a command once if it is repeated only after the effect none, and no read misses it', () => {
    let repeated = 0;
    for (const seed of seeds.slice(0, 8)) {
      const cluster = new SteppedCluster({ create, codec, seed });
      const random = new Random(seed);
      const callers = new Callers(cluster, random);
      for (let round = 0; round < 400; round++) {
        disturb(cluster, random);
        callers.call();
        tickLossily(cluster, random);
        callers.collect();
      }
      cluster.heal();
      cluster.autoSave = true;
      for (const id of founders) cluster.restart(id);
      const { commands } = cluster.node(write(cluster, founders, 'last'));
      expect(commands).toEqual([...new Set(commands)]);
      expect(commands).toEqual(expect.arrayContaining([...callers.acknowledged]));
      expect(Math.min(callers.acknowledged.size, callers.answeredReads)).toBeGreaterThan(10);
      repeated += callers.repeated;
    }
    expect(repeated).toBeGreaterThan(100);
  });

  it('continues without a leader whose save has failed, and loses nothing when all nodes restart', () => {
    const cluster = new SteppedCluster({ create, codec });
    const failed = write(cluster, founders, 'before');
    cluster.node(failed).autoSave = false;
    cluster.propose(failed, 'unsaved');
    cluster.tick(100);
    write(cluster, except(founders, failed), 'after');
    cluster.autoSave = true;
    for (const id of founders) cluster.restart(id);
    expectKept(cluster, founders, ['before', 'after']);
  });

  it('replaces a node that has lost its files by one with a new id, although leaders restart', () => {
    for (const seed of seeds) {
      const cluster = new SteppedCluster({ create, codec, seed });
      const lost = write(cluster, founders, 'before');
      cluster.crash(lost);
      cluster.add('n4');
      const running = [...except(founders, lost), 'n4'];
      change(cluster, running, seed, (members) => withRole(members, 'n4', 'learner'));
      change(cluster, running, seed, (members) => withRole(members, 'n4', 'voter'));
      change(cluster, running, seed, ({ members }) => members.filter(({ id }) => id !== lost));
      const leader = write(cluster, running, 'after');
      cluster.crash(leader);
      expectKept(cluster, except(running, leader), ['before', 'after']);
    }
  });

  it('needs no old voter once the leader shows the new members and no pending change', () => {
    for (const seed of seeds) {
      const cluster = new SteppedCluster({ create, codec, seed, ids: founders, learners: ['n4', 'n5'] });
      const random = new Random(seed);
      const old = write(cluster, founders, 'before');
      cluster.change(old, 'n4 n5', 2);
      const isComplete = (id: NodeId) =>
        cluster.node(id).members === 'n4 n5' && !cluster.node(id).engine.status().isMembershipPending;
      for (let step = 0; !cluster.leaders().some(isComplete); step++) {
        expect(step).toBeLessThan(5000);
        if (step === seed) cluster.restart(old);
        const message = cluster.network.splice(random.integer(0, cluster.network.length || 1), 1)[0];
        if (message !== undefined) cluster.deliver(message);
        else for (const id of cluster.nodes.keys()) cluster.step(id, { type: 'tick' });
        if (step % 100 === 99) for (const id of cluster.leaders()) cluster.change(id, 'n4 n5', 2 + step);
      }
      for (const id of cluster.nodes.keys()) cluster.crash(id);
      for (const id of ['n4', 'n5']) cluster.restart(id);
      expectKept(cluster, ['n4', 'n5'], ['before']);
    }
  });
});

describe.each(engines)('$name with leases', ({ create, codec }) => {
  const slow = { electionTicks: 30, lease: { driftTicks: 2 } };
  const fast = { electionTicks: 10, lease: { driftTicks: 2 } };
  const off = { electionTicks: 30 };

  /** Restarts all nodes with other options, cuts the leader off, and returns whether it answers an outdated read. */
  function readsStale(seed: number, before: Timing, after: Timing): boolean {
    const cluster = new SteppedCluster({
      create: (start, restarts) => create({ ...start, ...(restarts === 0 ? before : after) }),
      codec,
      seed,
      checks: false,
    });
    write(cluster, founders, 'first');
    for (const id of founders) cluster.crash(id);
    for (const id of founders) {
      cluster.restart(id);
      cluster.tick(20);
    }
    const old = write(cluster, founders, 'old');
    cluster.tick(2);
    cluster.isolate(old);
    const others = except(founders, old);
    for (const id of others) cluster.step(id, { type: 'forgetLeader' });
    for (const id of others.slice(0, 1)) cluster.step(id, { type: 'campaign' });
    write(cluster, others, 'new');
    cluster.step(old, { type: 'read', context: 1, mode: 'lease' });
    return cluster.node(old).reads.has(1);
  }

  it.each([
    [slow, fast],
    [fast, slow],
    [slow, off],
    [off, slow],
  ])('answers no stale read if all nodes stop before %j becomes %j', (before, after) => {
    expect(seeds.slice(0, 5).filter((seed) => readsStale(seed, before, after))).toEqual([]);
  });

  it.each([fast, off])('answers no stale read if the followers restart twice with %j', (after) => {
    const cluster = new SteppedCluster({
      create: (start, restarts) => create({ ...start, ...(restarts === 0 ? slow : after) }),
      codec,
      checks: false,
    });
    const old = write(cluster, founders, 'old');
    const others = except(founders, old);
    cluster.tick(2);
    for (const id of [...others, ...others]) cluster.restart(id);
    expect(cluster.node(old).engine.status().leaseTicksLeft).toBeGreaterThan(20);
    for (let ticks = 0; !cluster.leaders().some((id) => id !== old); ticks++) {
      expect(ticks).toBeLessThan(100);
      cluster.step(others[0] ?? '', { type: 'campaign' });
      cluster.tick();
    }
    write(cluster, others, 'new');
    cluster.step(old, { type: 'read', context: 1, mode: 'lease' });
    expect(cluster.node(old).reads.has(1)).toBe(false);
  });
});

/** Callers that propose and read on random nodes, and repeat the commands that were refused without an effect. */
class Callers {
  readonly acknowledged = new Set<string>();
  repeated = 0;
  answeredReads = 0;
  readonly #cluster: Cluster;
  readonly #random: Random;
  readonly #toRepeat: string[] = [];
  readonly #proposals = new Map<number, string>();
  /** The commands that were acknowledged when each read began. */
  readonly #reads = new Map<number, readonly string[]>();
  #last = 0;

  constructor(cluster: Cluster, random: Random) {
    this.#cluster = cluster;
    this.#random = random;
  }

  call(): void {
    const number = ++this.#last;
    const command = this.#toRepeat.shift() ?? `command ${number}`;
    this.#proposals.set(number, command);
    this.#cluster.step(anyFounder(this.#random), {
      type: 'propose',
      commands: [{ proposal: number, data: encodeUtf8(command) }],
    });
    this.#reads.set(number, [...this.acknowledged]);
    this.#cluster.step(anyFounder(this.#random), { type: 'read', context: number, mode: 'index' });
  }

  collect(): void {
    for (const node of this.#cluster.nodes.values()) {
      for (const { proposal = 0 } of node.applied) {
        const command = this.#proposals.get(proposal);
        if (command !== undefined) this.acknowledged.add(command);
      }
      for (const { subject, effect } of node.refused.splice(0)) {
        if (subject.type !== 'proposal' || effect !== 'none') continue;
        this.#toRepeat.push(this.#proposals.get(subject.proposal) ?? expect.unreachable());
        this.repeated++;
      }
      for (const context of node.reads.keys()) {
        const state = new Set(node.commands);
        expect(this.#reads.get(context)?.filter((command) => !state.has(command))).toEqual([]);
        this.answeredReads++;
      }
      node.reads.clear();
    }
  }
}

/** Sometimes cuts a node off, repairs the links, restarts a node, or lets its saves fail until its next restart. */
function disturb(cluster: Cluster, random: Random): void {
  const node = cluster.node(anyFounder(random));
  if (random.chance(0.02)) cluster.isolate(node.id);
  if (random.chance(0.04)) cluster.heal();
  if (random.chance(0.005)) node.autoSave = false;
  if (!random.chance(0.04)) return;
  node.autoSave = true;
  node.restart();
}

/** Ticks all nodes, and moves the messages by two trips, in which some are lost, delayed or repeated. */
function tickLossily(cluster: Cluster, random: Random): void {
  for (const id of founders) cluster.step(id, { type: 'tick' });
  for (let trip = 0; trip < 2; trip++)
    for (const message of cluster.network.splice(0)) {
      if (random.chance(0.1)) cluster.network.push(message);
      if (random.chance(0.9)) cluster.deliver(message);
    }
}

function anyFounder(random: Random): NodeId {
  return `n${random.integer(1, 4)}`;
}

function except(ids: readonly NodeId[], left: NodeId): readonly NodeId[] {
  return ids.filter((id) => id !== left);
}

function leaderAmong(cluster: Cluster, ids: readonly NodeId[]): NodeId {
  cluster.deliverAll();
  for (let ticks = 0; ticks < 500; ticks++) {
    const leader = cluster.leaders().find((id) => ids.includes(id));
    if (leader !== undefined) return leader;
    cluster.tick();
  }
  return expect.unreachable(`none of ${ids} is elected`);
}

/** Commits a command through the leader among `ids`, and returns that leader. */
function write(cluster: Cluster, ids: readonly NodeId[], command: string): NodeId {
  const leader = leaderAmong(cluster, ids);
  cluster.propose(leader, command);
  cluster.deliverAll();
  for (let ticks = 0; ticks < 50 && !cluster.node(leader).commands.includes(command); ticks++) cluster.tick();
  expect(cluster.node(leader).commands).toContain(command);
  return leader;
}

function expectKept(cluster: Cluster, ids: readonly NodeId[], commands: readonly string[]): void {
  expect(cluster.node(write(cluster, ids, 'last')).commands).toEqual(expect.arrayContaining([...commands]));
}

function withRole(membership: Membership, id: NodeId, role: Member['role']): readonly Member[] {
  const ordinal = membership.members.find((member) => member.id === id)?.ordinal ?? nextOrdinal(membership);
  return [...membership.members.filter((member) => member.id !== id), { id, ordinal, role }];
}

/** Requests a change until it is complete. The leader restarts during the first request, after a few messages. */
function change(
  cluster: Cluster,
  running: readonly NodeId[],
  messages: number,
  membersAfter: (membership: Membership) => readonly Member[],
): void {
  for (let proposal = 100; proposal < 120; proposal++) {
    const leader = cluster.node(leaderAmong(cluster, running));
    const { membership, isMembershipPending } = leader.engine.status();
    const target = nextMembership(membership, membersAfter(membership));
    if (!isMembershipPending && isDeepStrictEqual(target.members, membership.members)) return;
    leader.step({ type: 'changeMembership', proposal, change: { target } });
    if (proposal === 100) {
      for (let count = 0; count < messages; count++)
        for (const message of cluster.network.splice(0, 1)) cluster.deliver(message);
      leader.restart();
    }
    cluster.tick(10);
  }
  expect.unreachable('the change is not completed');
}
