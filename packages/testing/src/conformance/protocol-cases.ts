/** Cases about the protocol that a group of engines runs: leadership, recovery of the log, and membership changes. */

import { createMembership, type LogIndex, type MembershipChange } from '@synod/core';
import { assert } from '../stepped/contract-check.js';
import { membersOf } from '../stepped/stepped-cluster.js';
import {
  assertCommands,
  assertRefused,
  awaitLeader,
  type Cluster,
  clusterOf,
  clusterWithLeader,
  type Engine,
  type EngineCases,
  proposeAs,
  refusalsOf,
} from './engine-trial.js';

/** Cases about leadership. */
export const leadershipCases: EngineCases = {
  'elects a leader and keeps it': (engine) => {
    const cluster = clusterOf(engine);
    const leader = awaitLeader(cluster);
    cluster.tick(5);
    const { term } = cluster.node(leader);
    cluster.tick(300);
    assert(cluster.leaders().join() === leader, `${leader} remains leader without faults`);
    assert(cluster.node(leader).term === term, 'the term does not change without faults');
    for (const id of cluster.nodes.keys())
      assert(cluster.node(id).engine.status().leader === leader, `${id} knows the leader ${leader}`);
  },

  'becomes leader when requested to campaign': (engine) => {
    const cluster = clusterOf(engine);
    cluster.step('n3', { type: 'campaign' });
    cluster.deliverAll();
    assert(
      cluster.leaders().join() === 'n3',
      'a node that is requested to campaign without a leader is elected',
    );
  },

  'elects another leader when the leader fails': (engine) => {
    const cluster = clusterWithLeader(engine);
    proposeAs(cluster, 'n1', 1, 'before');
    cluster.deliverAll();
    cluster.crash('n1');
    const next = awaitLeader(cluster);
    proposeAs(cluster, next, 2, 'after');
    cluster.tick(5);
    assertCommands(cluster, ['before', 'after'], ['n2', 'n3']);
    cluster.restart('n1');
    cluster.tick(100);
    assertCommands(cluster, ['before', 'after']);
  },

  'answers each proposal once, even if its leader fails': (engine) => {
    const cluster = clusterWithLeader(engine);
    cluster.isolate('n1');
    proposeAs(cluster, 'n1', 7, 'lost or not');
    cluster.tick(200);
    cluster.heal();
    cluster.tick(200);
    const leader = awaitLeader(cluster);
    proposeAs(cluster, leader, 8, 'goes on');
    cluster.tick(20);
    const applied = cluster.node('n1').answered(7) === undefined ? 0 : 1;
    const refused = refusalsOf(cluster, 'n1', { type: 'proposal', proposal: 7 });
    assert(
      applied + refused.length === 1,
      `a proposal has one result: it was applied ${applied} and refused ${refused.length} times`,
    );
    const isThere = cluster.node(leader).commands.includes('lost or not');
    const isDefinite = refused.some(({ effect }) => effect === 'none');
    assert(!(isThere && isDefinite), 'a proposal that was refused with effect none is never applied');
  },

  'names the leader when a follower refuses a proposal': (engine) => {
    const cluster = clusterWithLeader(engine);
    const input = { type: 'propose', commands: [{ proposal: 1, data: Uint8Array.of(1) }] } as const;
    const subject = { type: 'proposal', proposal: 1 } as const;
    const { leader } = assertRefused(cluster, 'n2', input, subject, ['NOT_LEADER']);
    assert(leader === 'n1', `a follower's refusal names n1 as the leader, not ${leader}`);
    const alone = clusterOf(engine);
    assertRefused(alone, 'n1', input, subject, ['NO_LEADER']);
  },

  'includes all earlier commits in reads on every node': (engine) => {
    const cluster = clusterWithLeader(engine);
    proposeAs(cluster, 'n1', 1, 'x');
    cluster.deliverAll();
    const index = cluster.node('n1').answered(1) ?? Number.POSITIVE_INFINITY;
    for (const mode of ['index', 'lease'] as const)
      for (const id of cluster.nodes.keys()) {
        const context = mode === 'index' ? 1 : 2;
        cluster.step(id, { type: 'read', context, mode });
        cluster.deliverAll();
        assertRead(cluster, id, context, index);
      }
  },

  'confirms no read on a leader that was replaced': (engine) => {
    const cluster = clusterWithLeader(engine);
    cluster.isolate('n1');
    cluster.tick(100);
    const next = cluster.leaders().find((id) => id !== 'n1');
    assert(next !== undefined, 'the other nodes elect a leader when theirs is partitioned');
    proposeAs(cluster, next, 1, 'new');
    cluster.tick(5);
    cluster.step('n1', { type: 'read', context: 9, mode: 'index' });
    cluster.tick(200);
    assert(!cluster.node('n1').reads.has(9), 'a replaced leader confirms no read');
    const refused = refusalsOf(cluster, 'n1', { type: 'read', context: 9 });
    assert(
      refused.length === 1,
      `a read that cannot be confirmed is refused once, not ${refused.length} times`,
    );
  },

  'transfers the leadership on request': (engine) => {
    const cluster = clusterWithLeader(engine);
    const input = { type: 'transferLeadership', to: 'n3' } as const;
    const subject = { type: 'transfer' } as const;
    assertRefused(cluster, 'n2', input, subject, ['NOT_LEADER']);
    assertRefused(cluster, 'n1', { type: 'transferLeadership', to: 'n9' }, subject, ['INVALID']);
    cluster.step('n1', input);
    cluster.deliverAll();
    cluster.tick(2);
    assert(cluster.leaders().join() === 'n3', 'the leadership is transferred to the given node');
  },

  'continues to work after forgetLeader': (engine) => {
    const cluster = clusterWithLeader(engine);
    for (const id of cluster.nodes.keys()) cluster.step(id, { type: 'forgetLeader' });
    cluster.tick(20);
    const leader = awaitLeader(cluster);
    proposeAs(cluster, leader, 1, 'x');
    cluster.tick(5);
    assertCommands(cluster, ['x']);
  },
};

function assertRead(cluster: Cluster, id: string, context: number, least: LogIndex): void {
  const index = cluster.node(id).reads.get(context);
  assert(index !== undefined, `a read on ${id} is confirmed while a quorum is reachable`);
  assert(
    index >= least,
    `a read on ${id} waits for index ${least}, which was committed before, not only for ${index}`,
  );
}

/** Cases about recovery, snapshots and refused requests. */
export const logCases: EngineCases = {
  'recovers from its disk and applies its log again': (engine) => {
    const cluster = clusterWithLeader(engine);
    cluster.propose('n1', 'a', 'b', 'c');
    cluster.tick(5);
    for (const id of cluster.nodes.keys()) {
      cluster.crash(id);
      cluster.restart(id);
      cluster.tick(50);
    }
    awaitLeader(cluster);
    cluster.tick(20);
    assertCommands(cluster, ['a', 'b', 'c']);
  },

  // Checks that a restart would not lower a node's term. The check is repeated after every message of an election.
  'keeps its term after a crash at any time during an election': (engine) => {
    const cluster = clusterOf(engine);
    cluster.step('n1', { type: 'campaign' });
    for (let messages = 0; messages < 1000; messages++) {
      const message = cluster.network.shift();
      if (message === undefined) break;
      cluster.deliver(message);
      for (const { id, disk, term } of cluster.nodes.values()) {
        const start = { id, membership: createMembership(['n1', 'n2', 'n3']), seed: 1 };
        const recovered = engine.createEngine({ ...start, recovered: disk.recover() }, {}).status().term;
        assert(recovered >= term, `${id} still has term ${term} after a crash, not ${recovered}`);
      }
    }
    assert(cluster.leaders().join() === 'n1', 'n1 is elected within the time limit');
  },

  'loses no acknowledged entries when all nodes lose their unsaved data': (engine) => {
    const cluster = clusterWithLeader(engine);
    cluster.propose('n1', 'saved');
    cluster.deliverAll();
    cluster.autoSave = false;
    cluster.propose('n1', 'not saved');
    cluster.deliverAll();
    for (const id of cluster.nodes.keys()) cluster.crash(id);
    cluster.autoSave = true;
    for (const id of cluster.nodes.keys()) cluster.restart(id);
    const leader = awaitLeader(cluster);
    proposeAs(cluster, leader, 9, 'after');
    cluster.tick(20);
    assertCommands(cluster, ['saved', 'after']);
  },

  'restores its state machine from its own snapshot after a restart': (engine) => {
    const cluster = clusterWithLeader(engine, { retainedEntries: 0 });
    cluster.propose('n1', 'a', 'b');
    cluster.tick(5);
    cluster.snapshot('n2');
    const { snapshot } = cluster.node('n2').disk;
    assert(snapshot !== undefined, 'the node has a snapshot of its state machine');
    cluster.propose('n1', 'c');
    cluster.tick(5);
    cluster.crash('n2');
    cluster.restart('n2');
    assert(
      cluster.node('n2').machineIndex >= snapshot.index,
      'an engine that recovers from a snapshot requests its installation in the first effects',
    );
    cluster.tick(20);
    assertCommands(cluster, ['c'], ['n2']);
  },

  'sends a snapshot to a node that needs discarded entries': (engine) => {
    const cluster = clusterWithLaggard(engine);
    cluster.tick(60);
    assertCommands(cluster, ['d'], ['n3']);
    assert(cluster.node('n3').disk.snapshot !== undefined, 'n3 received a snapshot');
    cluster.crash('n3');
    cluster.restart('n3');
    cluster.tick(60);
    assertCommands(cluster, ['d'], ['n3']);
  },

  'repeats lost entries although reads send a heartbeat before every tick': (engine) => {
    const cluster = clusterWithLeader(engine);
    cluster.tick(5);
    cluster.isolate('n3');
    cluster.propose('n1', 'a');
    cluster.deliverAll();
    cluster.heal();
    for (let context = 1; context <= 60; context++) {
      cluster.step('n1', { type: 'read', context, mode: 'index' });
      cluster.tick();
    }
    assertCommands(cluster, ['a'], ['n3']);
  },

  'offers an undelivered snapshot again': (engine) => {
    const cluster = clusterWithLaggard(engine);
    let lost = 0;
    for (let ticks = 0; ticks < 60 && lost < 2; ticks++) {
      for (const id of cluster.nodes.keys()) cluster.step(id, { type: 'tick' });
      for (let hops = 0; hops < 10; hops++)
        for (const message of cluster.network.splice(0)) {
          if (engine.codec.offeredSnapshot(message) === undefined) cluster.deliver(message);
          else if (lost++ >= 0) cluster.lose(message);
        }
    }
    assert(lost >= 2, 'an undelivered snapshot is offered again');
    cluster.tick(60);
    assertCommands(cluster, ['d'], ['n3']);
  },

  'refuses commands that are too large, and too many commands': (engine) => {
    const cluster = clusterWithLeader(engine, {
      entryBytesMax: 100,
      uncommittedBytesMax: 400,
      pendingReadsMax: 2,
    });
    cluster.isolate('n1');
    const propose = (proposal: number, bytes: number) =>
      ({ type: 'propose', commands: [{ proposal, data: new Uint8Array(bytes) }] }) as const;
    assertRefused(cluster, 'n1', propose(1, 101), { type: 'proposal', proposal: 1 }, ['TOO_LARGE']);
    for (let proposal = 2; proposal < 12; proposal++) cluster.step('n1', propose(proposal, 100));
    assertRefused(cluster, 'n1', propose(12, 100), { type: 'proposal', proposal: 12 }, ['OVERLOADED']);
    for (let context = 1; context < 10; context++)
      cluster.step('n1', { type: 'read', context, mode: 'index' });
    const input = { type: 'read', context: 10, mode: 'index' } as const;
    assertRefused(cluster, 'n1', input, { type: 'read', context: 10 }, ['OVERLOADED']);
  },
};

/** Creates a cluster in which `n3` lacks entries that the others have already replaced by a snapshot. */
function clusterWithLaggard(engine: Engine): Cluster {
  const cluster = clusterWithLeader(engine, { retainedEntries: 0 });
  cluster.isolate('n3');
  cluster.propose('n1', 'a', 'b', 'c');
  cluster.deliverAll();
  cluster.tick(3);
  for (const id of ['n1', 'n2']) cluster.snapshot(id);
  cluster.propose('n1', 'd');
  cluster.deliverAll();
  cluster.heal();
  return cluster;
}

/** Cases about adding, promoting and removing members. */
export const membershipCases: EngineCases = {
  'adds a node as a learner, then makes it a voter': (engine) => {
    const cluster = clusterWithLeader(engine, {}, { spare: ['n4'] });
    cluster.propose('n1', 'x');
    cluster.deliverAll();
    cluster.change('n1', 'n1 n2 n3 (n4)', 11);
    cluster.tick(20);
    assert(cluster.node('n1').answered(11) !== undefined, 'a change is answered after it is complete');
    assertCommands(cluster, ['x']);
    cluster.change('n1', 'n1 n2 n3 n4', 12);
    cluster.tick(20);
    assert(cluster.node('n1').answered(12) !== undefined, 'a learner that has caught up can become a voter');
    for (const { id, members } of cluster.nodes.values())
      assert(members === 'n1 n2 n3 n4', `the members on ${id} are n1 n2 n3 n4, not ${members}`);
  },

  'removes a node, and does not need it in quorums any more': (engine) => {
    const cluster = clusterWithLeader(engine);
    cluster.change('n1', 'n1 n2', 11);
    cluster.tick(20);
    assert(cluster.node('n1').answered(11) !== undefined, 'a voter can be removed');
    cluster.crash('n3');
    cluster.propose('n1', 'x');
    cluster.tick(20);
    assertCommands(cluster, ['x'], ['n1', 'n2']);
    cluster.crash('n2');
    cluster.propose('n1', 'y');
    cluster.tick(3);
    assertCommands(cluster, ['x'], ['n1']);
  },

  'continues after the leader is removed': (engine) => {
    const cluster = clusterWithLeader(engine);
    cluster.change('n1', 'n2 n3', 11);
    cluster.tick(100);
    const leader = awaitLeader(cluster);
    assert(leader !== 'n1', 'a removed node is not the leader');
    cluster.crash('n1');
    proposeAs(cluster, leader, 1, 'x');
    cluster.tick(20);
    assertCommands(cluster, ['x'], ['n2', 'n3']);
  },

  'refuses changes that are invalid or too early': (engine) => {
    const cluster = clusterWithLeader(engine, {}, { spare: ['n4'] });
    const refuse = (
      change: MembershipChange,
      proposal: number,
      ...codes: Parameters<typeof assertRefused>[4]
    ) => assertRefused(cluster, 'n1', asking(change, proposal), { type: 'proposal', proposal }, codes);
    refuse({ target: membersOf('(n1) (n2)') }, 1, 'INVALID');
    refuse({ target: { ...membersOf('n1 n2'), outgoingVoters: ['n3'] } }, 2, 'INVALID');
    refuse({ target: membersOf('n1 n2 n3 n4') }, 3, 'NOT_READY');
    refuse({ target: membersOf('n1 n2'), ifMembershipIndex: 1_000_000 }, 4, 'CONFLICT');
    const follower = asking({ target: membersOf('n1 n2') }, 5);
    assertRefused(cluster, 'n2', follower, { type: 'proposal', proposal: 5 }, ['NOT_LEADER']);
    cluster.isolate('n1');
    cluster.change('n1', 'n1 n2 n3 (n4)', 6);
    refuse({ target: membersOf('n1 n2') }, 7, 'NOT_READY');
  },

  'does not let a learner vote or lead': (engine) => {
    const cluster = clusterWithLeader(engine, {}, { spare: ['n4'] });
    cluster.change('n1', 'n1 n2 n3 (n4)', 11);
    cluster.tick(20);
    for (const id of ['n2', 'n3']) cluster.crash(id);
    cluster.propose('n1', 'x');
    cluster.deliverAll();
    assertCommands(cluster, [], ['n1']);
    cluster.crash('n1');
    cluster.step('n4', { type: 'campaign' });
    cluster.tick(100);
    assert(
      cluster.leaders().length === 0,
      'a learner does not become leader, even if it is requested to campaign',
    );
  },
};

function asking(change: MembershipChange, proposal: number) {
  return { type: 'changeMembership', change, proposal } as const;
}
