/** Cases about linearizable reads (Raft dissertation §6.4): none is stale, and each gets an answer or a refusal. */
import type { NodeId, ReadMode } from '@synod/core';
import { assert } from '../stepped/contract-check.js';
import { DiskModel } from '../stepped/disk-model.js';
import {
  type Cluster,
  clusterOf,
  clusterWithLeader,
  deliverOnce,
  type EngineCases,
  electUnnoticed,
  refusalCodes,
} from './engine-trial.js';

const lease = { driftTicks: 2 };

/** Cases about read barriers and leases. */
export const readCases: EngineCases = {
  'confirms no read with answers that were sent before the read began': (engine) => {
    const cluster = clusterWithLeader(engine);
    read(cluster, 'n1', 1);
    deliverOnce(cluster);
    const answers = cluster.network.splice(0);
    cluster.isolate('n1');
    electUnnoticed(cluster, 'n2');
    read(cluster, 'n1', 2);
    cluster.receive([...answers, ...answers]);
    const { reads } = cluster.node('n1');
    assert(reads.has(1) && !reads.has(2), 'late answers confirm only the reads that preceded them');
    cluster.heal();
    cluster.tick(4);
    assert(cluster.node('n1').refused.length === 1, 'a deposed leader refuses its unconfirmed read');
  },

  'confirms no read with an answer from before a restart': (engine) => {
    for (const mode of ['index', 'quorum'] as const)
      for (const isStartSaved of [true, false]) {
        const cluster = clusterWithLeader(engine);
        const follower = cluster.node('n2');
        follower.autoSave = isStartSaved;
        cluster.restart('n2');
        cluster.tick(2);
        read(cluster, 'n2', 1, mode);
        deliverOnce(cluster);
        const answers = cluster.network.splice(0);
        cluster.restart('n2');
        cluster.tick(2);
        read(cluster, 'n2', 2, mode);
        cluster.receive(answers);
        assert(follower.reads.size === 0, `an answer to an earlier start confirms no read of mode ${mode}`);
        cluster.save('n2');
        cluster.deliverAll();
        assert(follower.reads.has(2), `a read of mode ${mode} is confirmed once the start is saved`);
      }
  },

  'confirms no read on a follower with the answer to its earlier read': (engine) => {
    for (const mode of ['index', 'quorum'] as const) {
      const cluster = clusterWithLeader(engine);
      read(cluster, 'n2', 1, mode);
      deliverOnce(cluster);
      const answers = cluster.network.splice(0);
      read(cluster, 'n2', 2, mode);
      cluster.receive([...answers, ...answers]);
      assert(!cluster.node('n2').reads.has(2), `a repeated answer confirms no later read of mode ${mode}`);
    }
  },

  'includes in reads what the leader has committed, but not applied': (engine) => {
    for (const ids of [
      ['n1', 'n2', 'n3'],
      ['n1', 'n2', 'n3', 'n4', 'n5'],
    ]) {
      const cluster = clusterWithLeader(engine, { lease }, { ids });
      const readers = [cluster.node('n1'), cluster.node('n2')];
      for (const node of readers) node.autoApply = false;
      cluster.propose('n1', 'x');
      cluster.deliverAll();
      for (const { id, reads } of readers) {
        read(cluster, id, 1, 'index');
        read(cluster, id, 2, 'lease');
        read(cluster, id, 3, 'quorum');
        cluster.deliverAll();
        assert(reads.size === 0, `reads on ${id} wait for the entry that n3 has applied`);
      }
      for (const node of readers) {
        node.apply();
        assert(node.reads.size === 3, `${node.id} returns its reads once it has applied the entry`);
      }
    }
  },

  'returns each waiting read when its own index is applied': (engine) => {
    const cluster = clusterWithLeader(engine);
    const leader = cluster.node('n1');
    leader.autoApply = false;
    for (const context of [1, 2]) {
      cluster.propose('n1', 'x');
      cluster.deliverAll();
      read(cluster, 'n1', context);
      cluster.deliverAll();
    }
    for (const count of [1, 2]) {
      leader.apply();
      assert(leader.reads.size === count, `${count} of the reads are returned, not ${leader.reads.size}`);
    }
  },

  'refuses a read on a follower that hears the leader, but cannot reach any node': (engine) => {
    for (const mode of ['index', 'quorum'] as const) {
      const cluster = clusterWithLeader(engine, { pendingReadsMax: 1 });
      cluster.cut('n2', '*');
      read(cluster, 'n2', 1, mode);
      read(cluster, 'n2', 2, mode);
      cluster.tick(3);
      assert(refusalCodes(cluster, 'n2') === 'OVERLOADED', `a read of mode ${mode} waits, within the limit`);
      cluster.tick(40);
      assert(refusalCodes(cluster, 'n2') === 'OVERLOADED,NOT_LEADER', `a read of mode ${mode} expires once`);
    }
  },

  'refuses a forwarded read at once if the leader has restarted or is forgotten': (engine) => {
    const cluster = clusterWithLeader(engine);
    cluster.restart('n1');
    read(cluster, 'n2', 1);
    cluster.deliverAll();
    assert(cluster.node('n2').refused.length === 1, 'a node that does not lead gives no read barrier');
    read(cluster, 'n3', 1);
    cluster.step('n3', { type: 'forgetLeader' });
    assert(refusalCodes(cluster, 'n3') === 'NO_LEADER', 'a read does not wait for a forgotten leader');
  },

  'confirms reads by itself as the only voter': (engine) => {
    const cluster = clusterWithLeader(engine, {}, { ids: ['n1'] });
    for (const mode of ['index', 'lease', 'quorum'] as const)
      assert(answersAlone(cluster, mode), `the only voter confirms a read of mode ${mode} at once`);
  },

  'uses its lease only for reads of mode lease, and only until it expires': (engine) => {
    const cluster = clusterWithLeader(engine, { lease });
    assert(answersAlone(cluster, 'lease'), 'a leader with a lease needs no quorum');
    for (const mode of ['index', 'quorum'] as const)
      assert(!answersAlone(cluster, mode), `a read of mode ${mode} does not rely on clocks`);
    deliverOnce(cluster);
    cluster.step('n1', { type: 'tick', missed: 1000 });
    deliverOnce(cluster);
    assert(!answersAlone(cluster, 'lease'), 'a lease expires in a pause, and late answers do not renew it');
  },

  'renews no lease with the answers of a minority': (engine) => {
    const cluster = clusterWithLeader(engine, { lease }, { ids: ['n1', 'n2', 'n3', 'n4', 'n5'] });
    cluster.partition(['n1', 'n2']);
    cluster.step('n1', { type: 'tick', missed: 1000 });
    cluster.tick(2);
    assert(!answersAlone(cluster, 'lease'), 'a lease expires if only a minority answers');
  },

  'has no lease after it has asked another node to take over': (engine) => {
    const cluster = clusterWithLeader(engine, { lease });
    cluster.isolate('n2');
    cluster.step('n1', { type: 'transferLeadership', to: 'n2' });
    cluster.tick(20);
    assert(refusalCodes(cluster, 'n1') === 'ABORTED', 'a transfer to an unreachable node is given up');
    assert(
      !answersAlone(cluster, 'lease'),
      'the lease does not resume, because the request may still arrive',
    );
  },

  'uses no lease while a transfer waits for its target': (engine) => {
    const cluster = clusterWithLeader(engine, { lease });
    cluster.propose('n1', 'x');
    cluster.step('n1', { type: 'transferLeadership', to: 'n2' });
    assert(!answersAlone(cluster, 'lease'), 'a read during a transfer needs a quorum');
  },

  'binds a voter anew with each heartbeat, also if that arrives just after a pause': (engine) => {
    const cluster = clusterWithLeader(engine, { lease });
    cluster.tick(30);
    cluster.isolate('n1');
    const voters = ['n2', 'n3'];
    for (const id of voters) cluster.step(id, { type: 'tick', missed: 1000 });
    for (const id of voters) cluster.step(id, { type: 'campaign' });
    cluster.deliverAll();
    assert(answersAlone(cluster, 'lease'), 'n1 still has its lease');
    assert(cluster.node('n2').term === cluster.node('n1').term, 'no term starts while n1 has a lease');
  },

  'elects no other leader during a lease, even if the voter has restarted': (engine) => {
    const cluster = clusterWithLeader(engine, { lease });
    cluster.isolate('n3');
    cluster.tick(20);
    cluster.heal();
    cluster.isolate('n1');
    cluster.restart('n2');
    for (const id of ['n2', 'n3']) {
      cluster.step(id, { type: 'campaign' });
      cluster.deliverAll();
      assert(cluster.node(id).term === cluster.node('n1').term, `${id} starts no term while n1 has a lease`);
    }
  },

  'holds no lease through a voter that would take its restart for its first start': (engine) => {
    const cluster = clusterOf(engine, { lease });
    const voter = cluster.node('n3');
    cluster.isolate('n3');
    cluster.elect('n1');
    voter.disk = new DiskModel();
    voter.autoSave = false;
    cluster.restart('n3');
    cluster.partition(['n1', 'n3']);
    cluster.tick(12);
    voter.autoSave = true;
    cluster.restart('n3');
    cluster.partition(['n2', 'n3']);
    cluster.step('n2', { type: 'campaign' });
    cluster.deliverAll();
    assertNoRivalDuringLease(cluster);
  },

  'lets former voters elect no leader during the lease of the current voters': (engine) => {
    const cluster = clusterWithLeader(engine, { lease }, { learners: ['n4'] });
    cluster.change('n1', 'n1 n2 n4', 1);
    // The old voters accept the change, but never learn that it is committed.
    deliverOnce(cluster);
    deliverOnce(cluster);
    cluster.partition(['n1', 'n4'], ['n2', 'n3']);
    for (let ticks = 0; ticks < 60; ticks++) {
      cluster.tick();
      assertNoRivalDuringLease(cluster);
    }
  },

  'ignores a transfer request of an earlier term, whose sender may hold a new lease': (engine) => {
    const cluster = clusterWithLeader(engine, { lease });
    cluster.step('n1', { type: 'transferLeadership', to: 'n2' });
    const delayed = cluster.network.splice(0);
    cluster.partition();
    cluster.tick(25);
    cluster.partition(['n1', 'n2']);
    cluster.elect('n1');
    cluster.tick(4);
    cluster.partition(['n2', 'n3']);
    cluster.receive(delayed);
    cluster.deliverAll();
    assertNoRivalDuringLease(cluster);
  },

  'counts the reads of followers towards pendingReadsMax, and refuses each once when it steps down': (
    engine,
  ) => {
    const cluster = clusterWithLeader(engine, { pendingReadsMax: 1 }, { learners: ['n4', 'n5'] });
    const leader = cluster.node('n1');
    for (const id of ['n2', 'n3']) cluster.crash(id);
    for (const id of ['n4', 'n5']) read(cluster, id, 1);
    cluster.deliverAll();
    assert(cluster.node('n5').refused.length === 1, 'a forwarded read beyond the limit is refused');
    for (let ticks = 0; ticks < 40; ticks++) leader.step({ type: 'tick' });
    cluster.deliverAll();
    assert(cluster.node('n4').refused.length === 1, 'a leader that steps down refuses forwarded reads');
    assert(leader.engine.status().pendingReads === 0, 'refused reads no longer count');
  },

  'keeps a later read when an earlier one expires': (engine) => {
    for (const mode of ['index', 'quorum'] as const) {
      const cluster = clusterWithLeader(engine);
      cluster.cut('n2', '*');
      for (const context of [1, 2, 3]) {
        read(cluster, 'n2', context, mode);
        cluster.tick();
      }
      cluster.tick(30);
      assert(cluster.node('n2').refused.length === 3, `each unanswered read of mode ${mode} is refused`);
    }
  },
};

function read(cluster: Cluster, id: NodeId, context: number, mode: ReadMode = 'index'): void {
  cluster.step(id, { type: 'read', context, mode });
}

/** Whether `n1` answers a read before any message is delivered. */
function answersAlone(cluster: Cluster, mode: ReadMode): boolean {
  const { reads, engine } = cluster.node('n1');
  const context = reads.size + engine.status().pendingReads;
  read(cluster, 'n1', context, mode);
  return reads.has(context);
}

function assertNoRivalDuringLease(cluster: Cluster): void {
  const rival = cluster.leaders().find((id) => id !== 'n1');
  assert(rival === undefined || !answersAlone(cluster, 'lease'), `n1 has no lease while ${rival} leads`);
}
