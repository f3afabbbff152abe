/**
 * Conformance suite for consensus engines of any protocol, as cases for any test runner. It uses an engine only through
 * its contract.
 */

import {
  ByteReader,
  ByteWriter,
  type EngineInput,
  type EngineMessage,
  isSynodError,
  Random,
} from '@synod/core';
import { parseObject } from '@synod/core/toolkit';
import { assert } from '../stepped/contract-check.js';
import { bufferCases } from './buffer-cases.js';
import { changeCases } from './change-cases.js';
import { durabilityCases } from './durability-cases.js';
import {
  assertCommands,
  awaitLeader,
  type Cluster,
  type ConformanceCase,
  clusterOf,
  clusterWithLeader,
  type Engine,
  type EngineCases,
  type EngineUnderTest,
  proposeAs,
} from './engine-trial.js';
import { groupCases } from './group-cases.js';
import { hostCases } from './host-cases.js';
import { progressCases } from './progress-cases.js';
import { leadershipCases, logCases, membershipCases } from './protocol-cases.js';
import { readCases } from './read-cases.js';
import { repairCases } from './repair-cases.js';
import { replicationCases } from './replication-cases.js';
import { transferCases } from './transfer-cases.js';

/**
 * Returns the test cases of the engine contract for one engine. Each case creates its own clusters and is independent
 * of the others. The cases inject no random faults: `simulateEngine` of `@synod/testing/simulation` does that.
 *
 * @returns The cases, most fundamental first.
 *
 * @example In vitest.
 * ```ts
 * describe('the contract', () => {
 *   for (const { name, run } of engineCases({ kind: 'raft', createEngine, codec })) it(name, run);
 * });
 * ```
 */
export function engineCases<Message extends EngineMessage>(
  engine: EngineUnderTest<Message>,
): readonly ConformanceCase[] {
  parseObject(engine, 'engine');
  const cases = {
    ...effectCases,
    ...leadershipCases,
    ...logCases,
    ...progressCases,
    ...hostCases,
    ...membershipCases,
    ...inputCases,
    ...changeCases,
    ...durabilityCases,
    ...replicationCases,
    ...readCases,
    ...transferCases,
    ...repairCases,
    ...groupCases,
    ...bufferCases,
  };
  return Object.entries(cases).map(([name, run]) => ({ name, run: () => run(engine) }));
}

/** Cases about effects and durability. */
const effectCases: EngineCases = {
  'reports its id and kind': (engine) => {
    const node = clusterOf(engine).node('n2').engine;
    const status = node.status();
    assert(node.kind === engine.kind && status.kind === engine.kind, `its kind is ${engine.kind}`);
    assert(node.id === 'n2' && status.id === 'n2', 'it has the id that it was created with');
    assert(
      status.role === 'follower' && status.leader === undefined,
      'it starts as a follower without a leader',
    );
    assert(status.explanation.length > 0, 'its status has an explanation');
  },

  'the engine returns each effect only once': (engine) => {
    const cluster = clusterWithLeader(engine);
    const leader = cluster.node('n1').engine;
    leader.step({ type: 'propose', commands: [{ proposal: 1, data: Uint8Array.of(1) }] });
    assert(leader.takeEffects() !== undefined, 'a command leads to effects');
    assert(leader.takeEffects() === undefined, 'effects are returned only once');
  },

  'commits entries only after a quorum has saved them': (engine) => {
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
  },

  'applies entries only after it has saved them itself': (engine) => {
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
  },

  'saves all commands of a turn together': (engine) => {
    const cluster = clusterWithLeader(engine);
    const leader = cluster.node('n1').engine;
    for (let proposal = 1; proposal <= 3; proposal++)
      leader.step({ type: 'propose', commands: [{ proposal, data: Uint8Array.of(proposal) }] });
    const commands = leader.takeEffects()?.save?.entries.filter(({ kind }) => kind === 'command') ?? [];
    assert(commands.length === 3, `one save contains the three commands of a turn, not ${commands.length}`);
  },

  'applies every command once on every node, in the same order': (engine) => {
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
  },
};

/** Cases about fingerprints, ticks and decoding. */
const inputCases: EngineCases = {
  'has equal fingerprints for equal histories only': (engine) => {
    const left = clusterWithLeader(engine);
    const right = clusterWithLeader(engine);
    assert(digestOf(left) === digestOf(right), 'equal histories lead to equal fingerprints');
    const inputs: readonly EngineInput<EngineMessage>[] = [
      { type: 'propose', commands: [{ proposal: 1, data: Uint8Array.of(1) }] },
      { type: 'read', context: 1, mode: 'index' },
    ];
    for (const input of inputs) {
      const moved = clusterWithLeader(engine).node('n1').engine;
      const before = moved.fingerprint();
      moved.step(input);
      assert(moved.fingerprint() !== before, `${input.type} changes the fingerprint of a leader`);
    }
  },

  'does not start an election because its process was suspended': (engine) => {
    const cluster = clusterWithLeader(engine);
    const { term } = cluster.node('n1');
    for (const id of cluster.nodes.keys()) cluster.step(id, { type: 'tick', missed: 1000 });
    cluster.tick(20);
    assert(
      cluster.leaders().join() === 'n1' && cluster.node('n1').term === term,
      'a pause of all nodes does not start an election',
    );
  },

  'accepts new timing, and rejects invalid timing without a change': (engine) => {
    const cluster = clusterOf(engine);
    const { engine: node } = cluster.node('n1');
    const before = node.fingerprint();
    for (const timing of [{ electionTicks: 0 }, { heartbeatTicks: -1 }, { electionTicks: 1.5 }]) {
      let code = 'nothing';
      try {
        node.step({ type: 'retime', timing });
      } catch (error) {
        code = isSynodError(error) ? error.code : 'another error';
      }
      assert(code === 'INVALID_ARGUMENT', `timing out of range throws InvalidArgumentError, not ${code}`);
      assert(node.fingerprint() === before, 'invalid timing has no effect');
    }
    for (const id of cluster.nodes.keys())
      cluster.step(id, { type: 'retime', timing: { electionTicks: 1000, heartbeatTicks: 2 } });
    cluster.tick(500);
    assert(cluster.leaders().length === 0, 'no election starts before the new election timeout');
    for (const id of cluster.nodes.keys())
      cluster.step(id, { type: 'retime', timing: { electionTicks: 10 } });
    awaitLeader(cluster);
  },

  'decodes any bytes as a message or throws a DecodeError': (engine) => {
    const random = new Random('any bytes');
    for (let round = 0; round < 2000; round++) {
      const bytes = Uint8Array.from({ length: random.integer(0, 60) }, () => random.integer(0, 256));
      read(engine, bytes);
    }
    for (const bytes of messagesOf(engine))
      assert(read(engine, bytes) !== undefined, 'encoded messages can be decoded');
  },

  'processes every message decoded from damaged bytes without throwing': (engine) => {
    const random = new Random('damage');
    const messages = messagesOf(engine);
    let processed = 0;
    for (let round = 0; round < 2000; round++) {
      const original = messages[random.integer(0, messages.length)] ?? new Uint8Array();
      const bytes = Uint8Array.from(original);
      for (let changes = random.integer(1, 4); changes > 0; changes--)
        bytes[random.integer(0, bytes.length)] = random.integer(0, 256);
      const message = read(engine, bytes);
      // A snapshot offer may be passed to the engine only after the snapshot was transferred, which did not happen here.
      if (message === undefined || engine.codec.offeredSnapshot(message) !== undefined) continue;
      const cluster = clusterWithLeader(engine);
      const victim = cluster.node('n2').engine;
      victim.step({ type: 'receive', message });
      victim.takeEffects();
      victim.status();
      processed++;
    }
    assert(processed > 100, `the engine processes some damaged messages: it processed ${processed}`);
    const cluster = clusterWithLeader(engine);
    cluster.propose('n1', 'x');
    cluster.tick(5);
    assertCommands(cluster, ['x']);
  },
};

function digestOf(cluster: Cluster): string {
  return [...cluster.nodes.values()].map(({ engine }) => engine.fingerprint()).join();
}

/** Returns the encoded messages of a cluster under load. */
function messagesOf(engine: Engine): readonly Uint8Array[] {
  const bytes: Uint8Array[] = [];
  const cluster = clusterOf(engine);
  cluster.step('n1', { type: 'campaign' });
  for (let ticks = 0; ticks < 20; ticks++) {
    for (const id of cluster.nodes.keys()) cluster.step(id, { type: 'tick' });
    if (cluster.node('n1').role === 'leader') cluster.propose('n1', `command ${ticks}`);
    cluster.step('n2', { type: 'read', context: ticks, mode: 'index' });
    for (let hops = 0; hops < 4; hops++)
      for (const message of cluster.network.splice(0)) {
        const writer = new ByteWriter();
        engine.codec.encode(message, writer);
        bytes.push(writer.take());
        cluster.deliver(message);
      }
  }
  return bytes;
}

/** Decodes bytes; returns `undefined` when they are refused with a `DecodeError`. */
function read({ codec }: Engine, bytes: Uint8Array): EngineMessage | undefined {
  try {
    const reader = new ByteReader(bytes);
    const message = codec.decode(reader, 'n1', 'n2');
    reader.end();
    assert(message.from === 'n1' && message.to === 'n2', 'a decoded message has the authenticated sender');
    return message;
  } catch (error) {
    if (!isSynodError(error) || error.code !== 'DECODE_FAILED') throw error;
    return undefined;
  }
}
