/** Cases about membership changes in combination with restarts, lagging nodes and other changes. */
import { assert } from '../stepped/contract-check.js';
import {
  assertCommands,
  awaitLeader,
  clusterWithLeader,
  type EngineCases,
  refusalCodes,
} from './engine-trial.js';

/** Cases about when a change may begin, and when it is complete. */
export const changeCases: EngineCases = {
  'recovers its members and its role, from the log and from a snapshot': (engine) => {
    const cluster = clusterWithLeader(engine);
    const node = cluster.node('n3');
    cluster.change('n1', 'n1 n2 (n3)', 1);
    cluster.deliverAll();
    cluster.propose('n1', 'x');
    cluster.deliverAll();
    for (const source of ['log', 'snapshot']) {
      if (source === 'snapshot') cluster.snapshot('n3');
      cluster.restart('n3');
      assert(node.members === 'n1 n2 (n3)' && node.role === 'learner', `the ${source} restores the members`);
    }
  },

  'answers a change only when the new members can continue alone, even after a crash': (engine) => {
    const cluster = clusterWithLeader(engine, {}, { ids: ['n1'], learners: ['n2'] });
    const successor = cluster.node('n2');
    successor.autoSave = false;
    cluster.change('n1', 'n2', 1);
    cluster.tick(2);
    for (let saves = 0; cluster.node('n1').answered(1) === undefined; saves++) {
      assert(saves < 10, 'a change that replaces the only voter is answered');
      successor.saveOldest();
      cluster.tick(2);
    }
    cluster.crash('n1');
    successor.autoSave = true;
    cluster.restart('n2');
    cluster.propose(awaitLeader(cluster), 'x');
    assertCommands(cluster, ['x'], ['n2']);
  },

  'refuses a second change in the same turn': (engine) => {
    const cluster = clusterWithLeader(engine);
    const leader = cluster.node('n1');
    leader.autoExecute = false;
    cluster.change('n1', 'n1 n2', 1);
    leader.autoExecute = true;
    cluster.change('n1', 'n1 n3', 2);
    assert(refusalCodes(cluster, 'n1') === 'NOT_READY', 'only one change is in progress at a time');
  },

  'promotes a learner only within promotionLagEntriesMax, however far a voter lags': (engine) => {
    const cluster = clusterWithLeader(engine, { promotionLagEntriesMax: 0 }, { learners: ['n4'] });
    cluster.crash('n3');
    cluster.isolate('n4');
    cluster.propose('n1', 'x');
    cluster.deliverAll();
    cluster.change('n1', 'n1 n2 n3 n4', 2);
    assert(refusalCodes(cluster, 'n1') === 'NOT_READY', 'a learner that lags is not promoted');
    cluster.heal();
    cluster.tick(10);
    cluster.change('n1', 'n1 n2 n3 n4', 3);
    cluster.tick(4);
    assert(cluster.node('n1').answered(3) !== undefined, 'a learner that has caught up is promoted');
  },

  'tells a node of its removal, and stops replicating to it even if it is down': (engine) => {
    const cluster = clusterWithLeader(engine, {}, { learners: ['n4'] });
    cluster.crash('n4');
    cluster.change('n1', 'n1 n2', 1);
    cluster.deliverAll();
    assert(cluster.node('n3').role === 'learner', 'a removed node learns that it has no vote');
    cluster.tick(20);
    const peers = cluster
      .node('n1')
      .engine.status()
      .peers.map(({ id }) => id);
    assert(peers.join() === 'n2', `the leader replicates only to n2, not to ${peers}`);
  },

  'accepts a change after a command of the same turn, and checks the lag of every new voter': (engine) => {
    const cluster = clusterWithLeader(engine, {}, { learners: ['n4'], spare: ['n5'] });
    const leader = cluster.node('n1');
    leader.autoExecute = false;
    cluster.propose('n1', 'x');
    cluster.change('n1', 'n1 n2 n3 n4 n5', 2);
    leader.autoExecute = true;
    cluster.change('n1', 'n1 n2 n3 n4 n5', 3, true);
    cluster.tick(4);
    assert(leader.answered(3) !== undefined, 'only the change with admitLagging adds a voter without a log');
  },
};
