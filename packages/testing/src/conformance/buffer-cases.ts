/** Cases about a host that reuses its buffers: an engine keeps none of the host's bytes, and lends none of its own. */
import { ByteReader, Random, wrapEngine } from '@synod/core';
import { assert } from '../stepped/contract-check.js';
import { type Cluster, clusterWithLeader, type Engine, type EngineCases } from './engine-trial.js';

/** The cases that overwrite every buffer and membership as soon as it has been passed in or handed out. */
export const bufferCases: EngineCases = {
  'gives the same results if the host overwrites all bytes that it passes or gets': (engine) => {
    for (let seed = 1; seed <= 5; seed++)
      assert(
        resultOf(overwriting(engine), seed) === resultOf(engine, seed),
        `the nodes store and apply the same commands with the seed ${seed}`,
      );
  },

  'gives the same results if the host edits all memberships that it passes or gets': (engine) => {
    assert(
      resultOfChange(editing(engine)) === resultOfChange(engine),
      'the nodes store the same log, and have the same members',
    );
  },
};

/** Runs a cluster through lost messages, restarts and elections, and returns all logs and applied commands. */
function resultOf(engine: Engine, seed: number): string {
  const random = new Random(seed);
  const cluster = clusterWithLeader(engine);
  for (let round = 0; round < 30; round++) {
    const id = `n${random.integer(1, 4)}`;
    // An engine may treat bytes differently once it holds many of them.
    const commands = [200, 200, 4000].map((lengthMax, position) =>
      `${round}.${position}`.padEnd(random.integer(1, lengthMax), '.'),
    );
    for (const leader of cluster.leaders()) cluster.propose(leader, ...commands);
    if (random.chance(0.2)) cluster.isolate(id);
    else if (random.chance(0.5)) cluster.heal();
    if (random.chance(0.2)) cluster.restart(id);
    cluster.tick(random.integer(0, 15));
  }
  cluster.heal();
  cluster.tick(60);
  return describeCluster(cluster);
}

/** Runs a cluster through a change of members, a transfer of a snapshot and restarts, and returns logs and members. */
function resultOfChange(engine: Engine): string {
  const cluster = clusterWithLeader(engine, { retainedEntries: 0 }, { spare: ['n4'] });
  cluster.isolate('n3');
  cluster.change('n1', 'n1 n2 n3 (n4)', 100);
  cluster.tick(3);
  cluster.snapshot('n1');
  cluster.heal();
  cluster.tick(30);
  const statuses = () => [...cluster.nodes.values()].map((node) => node.engine.status().membership);
  const before = statuses();
  for (const id of cluster.nodes.keys()) cluster.restart(id);
  cluster.tick(60);
  return describeCluster(cluster) + JSON.stringify([before, statuses()]);
}

function describeCluster(cluster: Cluster): string {
  return JSON.stringify([...cluster.nodes.values()].map(({ log, commands }) => [log, commands]));
}

/** Wraps an engine and its codec, so that the bytes which they were given or have returned are overwritten at once. */
function overwriting({ kind, createEngine, codec }: Engine): Engine {
  return {
    kind,
    createEngine: (start, limits) => {
      const inner = lend(start, (lent) => createEngine(lent, limits));
      return wrapEngine(inner, {
        step: (input) => lend(input, (lent) => inner.step(lent)),
        takeEffects: () => mapBytes(inner.takeEffects(), copyAndOverwrite),
      });
    },
    codec: {
      ...codec,
      decode: (reader, from, to) =>
        lend(reader.raw(reader.remaining), (lent) => codec.decode(new ByteReader(lent), from, to)),
    },
  };
}

/** Wraps an engine, so that the memberships which it was given or has returned lose their members at once. */
function editing({ kind, createEngine, codec }: Engine): Engine {
  return {
    kind,
    codec,
    createEngine: (start, limits) => {
      const lentStart = mapBytes(start, (bytes) => bytes);
      const inner = createEngine(lentStart, limits);
      removeMembers(lentStart);
      return wrapEngine(inner, {
        step(input) {
          const lent = mapBytes(input, (bytes) => bytes);
          inner.step(lent);
          removeMembers([lent, inner.status()]);
        },
        takeEffects: () => copyAndEdit(inner.takeEffects()),
      });
    },
  };
}

function copyAndEdit<Value>(value: Value): Value {
  const copy = mapBytes(value, (bytes) => bytes);
  removeMembers(value);
  return copy;
}

function removeMembers(value: unknown): void {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return;
  if ('members' in value && Array.isArray(value.members)) value.members.length = 0;
  else for (const field of Object.values(value)) removeMembers(field);
}

/** Calls a function with a copy of a value, and then overwrites the bytes of that copy. */
function lend<Value, Result>(value: Value, use: (lent: Value) => Result): Result {
  const lent = mapBytes(value, (bytes) => new Uint8Array(bytes));
  const result = use(lent);
  mapBytes(lent, copyAndOverwrite);
  return result;
}

function copyAndOverwrite(bytes: Uint8Array): Uint8Array {
  const copy = new Uint8Array(bytes);
  bytes.fill(0x3f);
  return copy;
}

/** Returns a copy of plain data in which each byte array is replaced. */
function mapBytes<Value>(value: Value, replace: (bytes: Uint8Array) => Uint8Array): Value {
  if (value instanceof Uint8Array) return replace(value) as Value;
  if (Array.isArray(value)) return value.map((item) => mapBytes(item, replace)) as Value;
  if (typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value).map(([name, field]) => [name, mapBytes(field, replace)]);
  return Object.fromEntries(fields) as Value;
}
