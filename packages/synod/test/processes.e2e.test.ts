/**
 * Three real processes call commands and read, while they are killed, paused, partitioned, restarted, replaced and
 * upgraded. By default each fault happens once. `SYNOD_FAULT_SECONDS=600` adds random faults for that long, and `SEED`
 * chooses them.
 */
import { setTimeout } from 'node:timers/promises';
import { Random } from '@synod/core';
import { checkHistory, History, type Model } from '@synod/linearizability';
import { temporaryDirectory } from '@synod/testing/internal/processes';
import { expect, it, onTestFinished } from 'vitest';
import { type Call, ProcessCluster } from './support/process-cluster.js';

/** The replicated state in the end, by call: the result of each execution, and how often its timer fired. */
interface FinalState {
  readonly results: readonly (readonly [string, readonly number[]])[];
  readonly fired: readonly (readonly [string, number])[];
}

type Fault = (cluster: ProcessCluster, target: string, random: Random) => Promise<void>;

const randomFaultsMs = 1000 * Number(process.env.SYNOD_FAULT_SECONDS ?? 0);

const faults = {
  async kill(cluster, target) {
    await cluster.stop(target, 'kill');
    await cluster.progress();
    cluster.start(target);
  },
  async pause(cluster, target, random) {
    cluster.signal(target, 'SIGSTOP');
    await othersContinue(cluster, target, random);
    cluster.signal(target, 'SIGCONT');
  },
  async partition(cluster, target, random) {
    const isOneWay = random.integer(0, 3) === 0;
    cluster.partition((from, to) => to === target || (from === target && !isOneWay));
    await othersContinue(cluster, target, random);
    cluster.partition(() => false);
  },
  async replace(cluster, target, random) {
    await cluster.stop(target, 'kill');
    await cluster.request(await cluster.join(oneOf(cluster.ids, random)), `replace ${target}`);
  },
  async killAll(cluster) {
    const { ids } = cluster;
    await Promise.all(ids.map((id) => cluster.stop(id, 'kill')));
    for (const id of ids) cluster.start(id);
  },
  async rollingRestart(cluster) {
    for (const id of cluster.ids) await restart(cluster, id);
  },
} satisfies Record<string, Fault>;

type FaultName = keyof typeof faults;

const counters: Model<number, Call, number> = {
  init: () => 0,
  partitionKey: ({ counter }) => counter,
  step(before, { kind }, value) {
    const state = kind === 'increment' ? before + 1 : before;
    return value === state ? { ok: true, state } : { ok: false };
  },
};

it.each(['raft', 'paxos'])(
  'calls are linearizable and executed once, and timers fire once, under faults with %s',
  { timeout: 180_000 + 1.5 * randomFaultsMs },
  async (engine) => {
    const cluster = new ProcessCluster(await temporaryDirectory('processes'), engine);
    onTestFinished(() => cluster.close());
    const random = new Random(`${engine} ${process.env.SEED}`);
    await cluster.found();
    await cluster.progress();
    const injected = await inject(cluster, ['kill', 'pause', 'partition'], random);
    await upgrade(cluster);
    injected.push(...(await inject(cluster, ['replace', 'killAll'], random)));

    for (const id of cluster.ids) await cluster.request(id, 'stopCalls');
    const states = await Promise.all(cluster.ids.map((id) => cluster.request(id, 'state')));
    expect(new Set(states.map((state) => JSON.stringify(state))).size).toBe(1);
    check(cluster.calls, states[0] as FinalState);
    const outcomes = [...cluster.calls.values()].map(({ kind, outcome }) =>
      outcome === undefined ? 'caller killed' : `${kind} ${outcome.code ?? 'answered'}`,
    );
    console.log(engine, tally(injected), tally(outcomes));
  },
);

/** Injects the given faults, then random ones for half of their time. Two of three hit the leader. */
async function inject(
  cluster: ProcessCluster,
  first: readonly FaultName[],
  random: Random,
): Promise<string[]> {
  const injected: string[] = [];
  const endMs = performance.now() + randomFaultsMs / 2;
  while (injected.length < first.length || performance.now() < endMs) {
    const name = first[injected.length] ?? oneOf(Object.keys(faults) as FaultName[], random);
    const some = oneOf(cluster.ids, random);
    const target = random.integer(0, 2) === 0 ? await cluster.request(some, 'leader') : undefined;
    const beganMs = performance.now();
    await faults[name](cluster, typeof target === 'string' ? target : some, random);
    await cluster.progress();
    if (randomFaultsMs > 0) console.log(`${name}: over after ${Math.round(performance.now() - beganMs)} ms`);
    injected.push(name);
  }
  return injected;
}

async function upgrade(cluster: ProcessCluster): Promise<void> {
  const [last = '', ...others] = cluster.ids;
  cluster.version = 2;
  for (const id of others) {
    await restart(cluster, id);
    expect(await cluster.request(id, 'newCommand')).toBe('UNKNOWN_COMMAND');
  }
  await restart(cluster, last);
  await expect.poll(() => cluster.request(last, 'newCommand'), { timeout: 30_000 }).toBe('executed');
}

async function restart(cluster: ProcessCluster, id: string): Promise<void> {
  await cluster.stop(id, 'close');
  cluster.start(id);
  await cluster.progress();
}

/** Waits for progress without a node. In long runs, it sometimes also waits until the calls of that node time out. */
async function othersContinue(cluster: ProcessCluster, target: string, random: Random): Promise<void> {
  await cluster.progress(cluster.ids.filter((id) => id !== target));
  if (randomFaultsMs > 0 && random.integer(0, 5) === 0) await setTimeout(11_000);
}

function check(calls: ReadonlyMap<string, Call>, state: FinalState): void {
  const results = new Map(state.results);
  expect(state.results.filter(([call, values]) => values.length !== 1 || !calls.has(call))).toEqual([]);
  expect(state.fired.filter(([call, count]) => count !== 1 || !results.has(call))).toEqual([]);
  expect(state.fired.length).toBe(results.size);
  const history = History.for(counters);
  for (const call of calls.values()) {
    const { outcome } = call;
    const [result] = results.get(call.call) ?? [];
    const isKnown = outcome !== undefined && outcome.effect !== 'unknown';
    if (isKnown && call.kind === 'increment') expect(result, JSON.stringify(call)).toBe(outcome.value);
    // The final state shows whether a call with an unknown outcome was executed. It can have been at any later time.
    const value = outcome?.value ?? result;
    const endMs = isKnown ? outcome.at : Number.MAX_SAFE_INTEGER;
    if (value !== undefined) history.ok(history.invoke(call.call, call, call.at), value, endMs);
  }
  const { verdict, failure } = checkHistory(counters, history.operations());
  expect(verdict, JSON.stringify(failure?.operation)).toBe('linearizable');
}

function oneOf<Item>(items: readonly Item[], random: Random): Item {
  return items[random.integer(0, items.length)] as Item;
}

function tally(names: readonly string[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const name of names) counts[name] = (counts[name] ?? 0) + 1;
  return counts;
}
