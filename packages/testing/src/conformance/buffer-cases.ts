/** Cases about a host that reuses its buffers: an engine keeps none of the host's bytes, and lends none of its own. */
import { ByteReader, Random, wrapEngine } from '@synod/core';
import { assert } from '../stepped/contract-check.js';
import { type Cluster, clusterWithLeader, type Engine, type EngineCases } from './engine-trial.js';

/** The case that overwrites every buffer as soon as it has been passed in or handed out. */
export const bufferCases: EngineCases = {
  'gives the same results if the host overwrites all bytes that it passes or gets': (engine) => {
    for (let seed = 1; seed <= 5; seed++)
      assert(
        resultOf(overwriting(engine), seed) === resultOf(engine, seed),
        `the nodes store and apply the same commands with the seed ${seed}`,
      );
  },
};

/** Runs a cluster through lost messages, restarts and elections, and returns all logs and applied commands. */
function resultOf(engine: Engine, seed: number): string {
  const random = new Random(seed);
  const cluster = clusterWithLeader(engine);
  for (let round = 0; round < 30; round++) {
    const id = `n${random.integer(1, 4)}`;
    const commands = [0, 1, 2].map((position) => `${round}.${position}`.padEnd(random.integer(1, 200), '.'));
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
