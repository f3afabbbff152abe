/** Cases about the transfer of the leadership (Raft dissertation §3.10). */
import { assert } from '../stepped/contract-check.js';
import { assertCommands, clusterWithLeader, type EngineCases, refusalCodes } from './engine-trial.js';

/** Cases about the target of a transfer, and about transfers that fail. */
export const transferCases: EngineCases = {
  'transfers the leadership to the most advanced voter, and never to a learner': (engine) => {
    const cluster = clusterWithLeader(engine, {}, { learners: ['n4'] });
    cluster.isolate('n2');
    cluster.propose('n1', 'x');
    cluster.deliverAll();
    cluster.step('n1', { type: 'transferLeadership', to: 'n4' });
    assert(refusalCodes(cluster, 'n1') === 'INVALID', 'a transfer to a learner is refused');
    cluster.step('n1', { type: 'transferLeadership' });
    cluster.deliverAll();
    assert(cluster.leaders().join() === 'n3', 'the voter that has the whole log takes over');
  },

  'repeats a lost request to take over, and accepts commands when it leads again': (engine) => {
    const cluster = clusterWithLeader(engine);
    cluster.step('n1', { type: 'transferLeadership', to: 'n2' });
    cluster.network = [];
    cluster.tick(4);
    assert(cluster.leaders().join() === 'n2', 'a transfer survives the loss of a message');
    cluster.step('n2', { type: 'transferLeadership', to: 'n1' });
    cluster.deliverAll();
    cluster.propose('n1', 'x');
    cluster.deliverAll();
    assertCommands(cluster, ['x']);
  },

  'refuses proposals while the target of a transfer lacks entries, until it gives up': (engine) => {
    const cluster = clusterWithLeader(engine);
    cluster.node('n2').autoSave = false;
    cluster.propose('n1', 'a');
    cluster.step('n1', { type: 'transferLeadership', to: 'n2' });
    cluster.propose('n1', 'refused');
    cluster.change('n1', 'n1 n3', 2);
    cluster.tick(20);
    const codes = refusalCodes(cluster, 'n1');
    assert(
      codes === 'NO_LEADER,NOT_READY,ABORTED',
      `command, change and transfer are refused, not "${codes}"`,
    );
    assert(cluster.node('n2').term === cluster.node('n1').term, 'a target that lacks entries starts no term');
    cluster.propose('n1', 'b');
    cluster.deliverAll();
    assertCommands(cluster, ['a', 'b'], ['n1', 'n3']);
  },

  'chooses no voter that is silent, and no learner, as the target of a transfer': (engine) => {
    const cluster = clusterWithLeader(engine, {}, { ids: ['n1', 'n2', 'n3', 'n4'] });
    cluster.change('n1', 'n1 (n2) n3 n4', 1);
    cluster.tick(4);
    cluster.crash('n3');
    cluster.tick(20);
    cluster.step('n1', { type: 'transferLeadership' });
    cluster.deliverAll();
    assert(cluster.leaders().join() === 'n4', 'the voter that answers takes over');
  },

  'replicates the commands of the same turn before it transfers the leadership': (engine) => {
    const cluster = clusterWithLeader(engine);
    const leader = cluster.node('n1');
    leader.autoExecute = false;
    cluster.propose('n1', 'x');
    leader.autoExecute = true;
    leader.step({ type: 'transferLeadership', to: 'n2' });
    cluster.deliverAll();
    assert(cluster.leaders().join() === 'n2', 'the target takes over');
    assertCommands(cluster, ['x']);
  },
};
