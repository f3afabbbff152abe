/**
 * Cases about the host, which is the code that runs the engine. If it fails to save or apply, the engine must stall
 * safely. If it passes objects without encoding them, the engine must read only the fields that are meant for it.
 */
import { encodeUtf8 } from '@synod/core';
import { assert } from '../stepped/contract-check.js';
import {
  assertCommands,
  awaitLeader,
  type Cluster,
  clusterOf,
  clusterWithLeader,
  type EngineCases,
  proposeAs,
} from './engine-trial.js';

/** Cases about lost saves, receipts (confirmations of saves) out of order, and entries that are not applied yet. */
export const hostCases: EngineCases = {
  'acknowledges nothing and saves nothing more while a save has no receipt': (engine) => {
    const cluster = clusterWithLeader(engine);
    const follower = cluster.node('n2');
    cluster.crash('n3');
    follower.autoSave = false;
    for (const [proposal, command] of ['a', 'b'].entries()) {
      proposeAs(cluster, 'n1', proposal, command);
      cluster.tick(30);
    }
    assert(
      cluster.node('n1').commands.length === 0,
      'a command that only the leader has saved is not committed',
    );
    assert(follower.unsaved.length === 1, 'by default, an engine returns one save at a time');
    assert(
      /receipt of save/.test(follower.engine.status().explanation),
      'the status names the missing receipt',
    );
    follower.autoSave = true;
    cluster.save('n2');
    cluster.restart('n3');
    cluster.tick(20);
    assertCommands(cluster, ['a', 'b']);
  },

  'counts a save as durable only with the receipts of all earlier ones': (engine) => {
    const cluster = clusterWithLeader(engine, { savesInFlightMax: 2 });
    const follower = cluster.node('n2');
    cluster.crash('n3');
    follower.autoSave = false;
    for (const [proposal, command] of ['a', 'b'].entries()) {
      proposeAs(cluster, 'n1', proposal, command);
      cluster.deliverAll();
    }
    const [first, second] = follower.unsaved;
    assert(
      first !== undefined && second !== undefined,
      'an engine returns as many saves as savesInFlightMax allows',
    );
    follower.step({ type: 'saved', receipt: second.receipt });
    cluster.tick(4);
    assert(
      cluster.node('n1').commands.length === 0,
      'the receipt of a later save does not cover an earlier one',
    );
    follower.disk.apply(first);
    follower.disk.apply(second);
    follower.step({ type: 'saved', receipt: first.receipt });
    cluster.deliverAll();
    assert(cluster.node('n1').commands.join() === 'a,b', 'receipts may arrive in any order');
  },

  'as the only voter, gives its learners nothing of a term that a crash can undo': (engine) => {
    const cluster = clusterOf(engine, {}, { ids: ['n1'], learners: ['n2'] });
    const voter = cluster.node('n1');
    voter.autoSave = false;
    cluster.step('n1', { type: 'campaign' });
    cluster.propose('n1', 'lost');
    cluster.tick(4);
    cluster.crash('n1');
    voter.autoSave = true;
    cluster.restart('n1');
    cluster.elect('n1');
    cluster.propose('n1', 'kept');
    cluster.tick(4);
    assertCommands(cluster, ['kept']);
  },

  'returns no further entries while earlier ones are not reported as applied': (engine) => {
    const cluster = clusterWithLeader(engine);
    const follower = cluster.node('n2');
    follower.autoApply = false;
    for (const [proposal, command] of ['a', 'b'].entries()) {
      proposeAs(cluster, 'n1', proposal, command);
      cluster.tick(2);
    }
    assert(
      /reported as applied/.test(follower.engine.status().explanation),
      'the status names the missing report',
    );
    follower.apply();
    assert(follower.commands.join() === 'a', 'the entry after an unapplied one is held back');
    follower.apply();
    assertCommands(cluster, ['a', 'b']);
  },

  'returns a read only when its index is applied': (engine) => {
    const cluster = clusterWithLeader(engine, { pendingReadsMax: 1 });
    const follower = cluster.node('n2');
    follower.autoApply = false;
    cluster.propose('n1', 'x');
    cluster.tick(2);
    for (const context of [1, 2]) {
      follower.step({ type: 'read', context, mode: 'index' });
      cluster.tick(2);
    }
    assert(follower.reads.size === 0, 'a read waits for the state machine');
    assert(follower.refused[0]?.code === 'OVERLOADED', 'such a read counts towards pendingReadsMax');
    follower.apply();
    assert(follower.reads.has(1), 'the read is returned once the entries are applied');
  },

  "never returns another node's proposal number, even if messages are passed as objects": (engine) => {
    const cluster = clusterWithLeader(engine);
    cluster.isolate('n3');
    proposeAs(cluster, 'n1', 7, 'x');
    deliverObjects(cluster);
    cluster.heal();
    for (let ticks = 0; ticks < 20; ticks++) {
      cluster.step('n1', { type: 'tick' });
      deliverObjects(cluster);
    }
    assertCommands(cluster, ['x']);
    for (const node of cluster.nodes.values())
      assert((node.answered(7) !== undefined) === (node.id === 'n1'), 'only n1 returns its proposal number');
  },

  'never returns a proposal number of an earlier start, even if the storage has kept it': (engine) => {
    const cluster = clusterWithLeader(engine, {}, { ids: ['n1'] });
    const node = cluster.node('n1');
    proposeAs(cluster, 'n1', 7, 'x');
    for (const entry of node.applied) node.disk.entries.set(entry.index, entry);
    cluster.restart('n1');
    awaitLeader(cluster);
    assertCommands(cluster, ['x']);
    assert(node.answered(7) === undefined, 'a recovered entry has no proposal number');
  },

  'reads only the proposal number and the data of a command, and reads them at once': (engine) => {
    const cluster = clusterWithLeader(engine);
    const command = { proposal: 1, data: encodeUtf8('x'), kind: 'membership', index: 99, term: 99 };
    cluster.node('n1').engine.step({ type: 'propose', commands: [command] });
    command.data = encodeUtf8('reused');
    cluster.tick(4);
    assertCommands(cluster, ['x']);
  },
};

/** Delivers messages until none are in flight, without the codec. */
function deliverObjects(cluster: Cluster): void {
  for (let message = cluster.network.shift(); message !== undefined; message = cluster.network.shift())
    if (cluster.canDeliver(message)) cluster.step(message.to, { type: 'receive', message });
}
