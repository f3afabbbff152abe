/** Cases about copies, digests, timing and malformed messages. */
import {
  ByteReader,
  ByteWriter,
  type EngineInput,
  type EngineMessage,
  isSynodError,
  Random,
} from '@synod/core';
import { assert } from './contract-check.js';
import type { EngineCluster } from './engine-cluster.js';
import type { ConformanceCase, EngineUnderTest } from './engine-under-test.js';
import { assertCommands, awaitLeader, clusterOf, clusterWithLeader } from './trial.js';

/** Returns the cases about cloning, fingerprints, ticks and decoding. */
export function inputCases<Message extends EngineMessage>(
  engine: EngineUnderTest<Message>,
): readonly ConformanceCase[] {
  return [
    { name: 'has independent copies', run: () => copies(engine) },
    { name: 'has equal fingerprints for equal histories only', run: () => digests(engine) },
    {
      name: 'does not start an election because its process was suspended',
      run: () => toleratesPauses(engine),
    },
    {
      name: 'accepts new timing, and rejects invalid timing without a change',
      run: () => changesTiming(engine),
    },
    { name: 'decodes any bytes as a message or throws a DecodeError', run: () => readsAnyBytes(engine) },
    {
      name: 'processes every message decoded from damaged bytes without throwing',
      run: () => toleratesDamage(engine),
    },
  ];
}

function copies<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine);
  const original = cluster.node('n1').engine;
  original.step({ type: 'propose', commands: [{ proposal: 1, data: Uint8Array.of(1) }] });
  const copy = original.clone();
  const before = original.fingerprint();
  assert(copy.fingerprint() === before, 'a copy has the fingerprint of the original');
  copy.takeEffects();
  for (let ticks = 0; ticks < 50; ticks++) copy.step({ type: 'tick' });
  assert(original.fingerprint() === before, 'changes of a copy do not affect the original');
  const twin = original.clone();
  for (const each of [original, twin]) {
    each.takeEffects();
    for (let ticks = 0; ticks < 50; ticks++) each.step({ type: 'tick' });
  }
  assert(original.fingerprint() === twin.fingerprint(), 'a copy behaves like the original');
}

function digests<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const [left, right] = [clusterWithLeader(engine), clusterWithLeader(engine)];
  assert(digestOf(left) === digestOf(right), 'equal histories lead to equal fingerprints');
  const inputs: readonly EngineInput<Message>[] = [
    { type: 'propose', commands: [{ proposal: 1, data: Uint8Array.of(1) }] },
    { type: 'read', context: 1, mode: 'index' },
  ];
  for (const input of inputs) {
    const moved = left.node('n1').engine.clone();
    const before = moved.fingerprint();
    moved.step(input);
    assert(moved.fingerprint() !== before, `${input.type} changes the fingerprint of a leader`);
  }
  const { engine: follower } = left.node('n2');
  const untimed = follower.fingerprint({ untimed: true });
  follower.step({ type: 'tick' });
  assert(
    follower.fingerprint({ untimed: true }) === untimed,
    'a tick without other effects does not change the untimed fingerprint',
  );
  follower.fingerprint({ rename: (id) => `other ${id}` });
}

function digestOf<Message extends EngineMessage>(cluster: EngineCluster<Message>): string {
  return [...cluster.nodes.values()].map(({ engine }) => engine.fingerprint()).join();
}

function toleratesPauses<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const cluster = clusterWithLeader(engine);
  const { term } = cluster.node('n1');
  for (const id of cluster.nodes.keys()) cluster.step(id, { type: 'tick', missed: 1000 });
  cluster.tick(20);
  assert(
    cluster.leaders().join() === 'n1' && cluster.node('n1').term === term,
    'a pause of all nodes does not start an election',
  );
}

function changesTiming<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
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
  for (const id of cluster.nodes.keys()) cluster.step(id, { type: 'retime', timing: { electionTicks: 10 } });
  awaitLeader(cluster);
}

/** Returns the encoded messages of a cluster under load. */
function messagesOf<Message extends EngineMessage>(engine: EngineUnderTest<Message>): readonly Uint8Array[] {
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
function read<Message extends EngineMessage>(
  { codec }: EngineUnderTest<Message>,
  bytes: Uint8Array,
): Message | undefined {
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

function readsAnyBytes<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
  const random = new Random('any bytes');
  for (let round = 0; round < 2000; round++) {
    const bytes = Uint8Array.from({ length: random.integer(0, 60) }, () => random.integer(0, 256));
    read(engine, bytes);
  }
  for (const bytes of messagesOf(engine))
    assert(read(engine, bytes) !== undefined, 'encoded messages can be decoded');
}

function toleratesDamage<Message extends EngineMessage>(engine: EngineUnderTest<Message>): void {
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
}
