/** Once an engine reports a membership change as complete, in any way, the new voters do not need the old ones. */
import type { ConsensusEngine, EngineMessage, EngineStart, MessageCodec } from '@synod/core';
import { createMultiPaxosEngine, multiPaxosMessageCodec } from '@synod/paxos';
import { createRaftEngine, raftMessageCodec } from '@synod/raft';
import { SteppedCluster } from '@synod/testing';
import { describe, expect, it } from 'vitest';

type Cluster = SteppedCluster<EngineMessage>;

const engines: readonly (readonly [
  string,
  (start: EngineStart) => ConsensusEngine<EngineMessage>,
  MessageCodec<EngineMessage>,
])[] = [
  ['raft', createRaftEngine, raftMessageCodec],
  ['paxos', createMultiPaxosEngine, multiPaxosMessageCodec],
];

/** Whether a caller is answered, or the status of the leader or of a removed node shows the change as complete. */
function isReported(cluster: Cluster, voters: string): boolean {
  if (cluster.node('n1').answered(1) !== undefined) return true;
  return [...cluster.nodes.values()].some(
    ({ id, role, members, engine }) =>
      members === voters &&
      (role === 'leader' || !voters.includes(id)) &&
      engine.status().isMembershipPending === false,
  );
}

/** Delivers messages one by one, and completes a save only when none is left, until the change is reported. */
function runUntilReported(cluster: Cluster, voters: string): void {
  for (let steps = 0; !isReported(cluster, voters); steps++) {
    expect(steps).toBeLessThan(1000);
    const message = cluster.network.shift();
    const saving = [...cluster.nodes.values()].find(({ unsaved }) => unsaved.length > 0);
    if (message !== undefined) cluster.deliver(message);
    else if (saving !== undefined) saving.saveOldest();
    else cluster.step('n1', { type: 'tick' });
  }
}

describe.each(engines)('a complete membership change with %s', (_, create, codec) => {
  it.each([
    ['n1', ['n1']],
    ['n2', ['n2']],
    ['n2 n3', ['n2', 'n3']],
    ['n4', ['n4']],
    ['n1 n4 n5', ['n4', 'n5']],
  ])('to %s survives a power loss after which only %j start', (voters, survivors) => {
    const cluster: Cluster = new SteppedCluster({ create, codec, spare: ['n4', 'n5'] });
    cluster.elect('n1');
    cluster.tick(3);
    cluster.autoSave = false;
    cluster.change('n1', voters, 1, true);
    runUntilReported(cluster, voters);
    for (const id of cluster.nodes.keys()) cluster.crash(id);
    cluster.autoSave = true;
    for (const id of survivors) cluster.restart(id);
    cluster.tick(100);
    expect(cluster.leaders()).toHaveLength(1);
  });

  it('is not reported by a removed leader that steps down before it has reached the new voter', () => {
    const cluster: Cluster = new SteppedCluster({ create, codec, ids: ['n1'], spare: ['n2'] });
    cluster.elect('n1');
    cluster.isolate('n2');
    cluster.change('n1', 'n2', 1, true);
    cluster.tick(50);
    expect(isReported(cluster, 'n2')).toBe(false);
    cluster.heal();
    cluster.tick(100);
    expect(cluster.leaders()).toEqual(['n2']);
    expect(isReported(cluster, 'n2')).toBe(true);
  });

  it('is not reported by removed nodes while the remaining voter is cut off, even after they restart', () => {
    const cluster: Cluster = new SteppedCluster({ create, codec });
    cluster.elect('n1');
    cluster.tick(3);
    cluster.isolate('n3');
    cluster.change('n1', 'n3', 1, true);
    cluster.tick(100);
    expect(isReported(cluster, 'n3')).toBe(false);
    for (const id of ['n1', 'n2']) cluster.node(id).restart();
    cluster.tick(50);
    expect(isReported(cluster, 'n3')).toBe(false);
    cluster.heal();
    cluster.tick(100);
    expect(cluster.leaders()).toEqual(['n3']);
    expect(isReported(cluster, 'n3')).toBe(true);
  });
});
