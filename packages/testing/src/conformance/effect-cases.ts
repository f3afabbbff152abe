/** Cases about the order of effects and their guarantees. */
import type { EngineMessage } from '@synod/core';
import { assert } from './contract-check.js';
import type { ConformanceCase, EngineUnderTest } from './engine-under-test.js';
import { assertCommands, clusterOf, clusterWithLeader, proposeAs } from './trial.js';

/** Returns the cases about effects and durability. */
export function effectCases<Message extends EngineMessage>(
  engine: EngineUnderTest<Message>,
): readonly ConformanceCase[] {
  return [
    { name: 'reports its id and kind', run: () => reportsIdentity(engine) },
    { name: 'the engine returns each effect only once', run: () => givesEffectsOnce(engine) },
    { name: 'commits entries only after a quorum has saved them', run: () => waitsForQuorum(engine) },
    { name: 'applies entries only after it has saved them itself', run: () => waitsForOwnDisk(engine) },
    { name: 'saves all commands of a turn together', run: () => batches(engine) },
    {
      name: 'applies every command once on every node, in the same order',
      run: () => appliesInOrder(engine),
    },
  ];
}

function reportsIdentity<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const node = clusterOf(engine).node('n2').engine;
  const status = node.status();
  assert(node.kind === engine.kind && status.kind === engine.kind, `its kind is ${engine.kind}`);
  assert(
    node.id === 'n2' && status.id === 'n2' && status.group === node.group,
    'it has the id that it was created with',
  );
  assert(
    status.role === 'follower' && status.leader === undefined,
    'it starts as a follower without a leader',
  );
  assert(status.explanation.length > 0, 'its status has an explanation');
}

function givesEffectsOnce<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine);
  const leader = cluster.node('n1').engine;
  leader.step({ type: 'propose', commands: [{ proposal: 1, data: Uint8Array.of(1) }] });
  assert(leader.takeEffects() !== undefined, 'a command leads to effects');
  assert(leader.takeEffects() === undefined, 'effects are returned only once');
}

function waitsForQuorum<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine);
  cluster.autoSave = false;
  proposeAs(cluster, 'n1', 1, 'x');
  cluster.save('n1');
  cluster.deliverAll();
  assertCommands(cluster, [], ['n1']);
  cluster.save('n2');
  cluster.deliverAll();
  assertCommands(cluster, ['x'], ['n1']);
  assert(
    cluster.node('n1').answered(1) !== undefined,
    'the committed entry contains the number of its proposal',
  );
}

function waitsForOwnDisk<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine);
  cluster.autoSave = false;
  proposeAs(cluster, 'n1', 1, 'x');
  for (let hops = 0; hops < 4; hops++) {
    cluster.deliverAll();
    for (const id of ['n2', 'n3']) cluster.save(id);
  }
  assertCommands(cluster, [], ['n1']);
  cluster.save('n1');
  cluster.deliverAll();
  assertCommands(cluster, ['x'], ['n1']);
}

function batches<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine);
  const leader = cluster.node('n1').engine;
  for (let proposal = 1; proposal <= 3; proposal++)
    leader.step({ type: 'propose', commands: [{ proposal, data: Uint8Array.of(proposal) }] });
  const commands = leader.takeEffects()?.save?.entries.filter(({ kind }) => kind === 'command') ?? [];
  assert(commands.length === 3, `one save contains the three commands of a turn, not ${commands.length}`);
}

function appliesInOrder<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine);
  const texts = Array.from({ length: 50 }, (_, position) => `c${position}`);
  for (const [position, text] of texts.entries()) {
    proposeAs(cluster, 'n1', position + 1, text);
    if (position % 7 === 0) cluster.deliverAll();
  }
  cluster.deliverAll();
  cluster.tick(5);
  assertCommands(cluster, texts);
  for (const id of ['n2', 'n3'])
    assert(
      cluster.node(id).applied.every(({ proposal }) => proposal === undefined),
      `proposal numbers are not sent to other nodes, such as ${id}`,
    );
}
