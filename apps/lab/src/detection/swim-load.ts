/**
 * Measures the messages that a member sends per period (SWIM §3.1: independent of the group size), and how fast updates
 * spread.
 */
import { SimulatedGroup } from '@synod/failure-detector/simulation';

/** Messages and bytes that a member sends. */
export interface Load {
  readonly members: number;
  readonly loss: number;
  /** Messages per member per period. */
  readonly messages: number;
  /** The theoretical value. */
  readonly expected: number;
  /** Bytes per member per period. */
  readonly bytes: number;
}

const periodMs = 1000;
const indirectPeers = 3;

/**
 * Counts the messages in a group without failures.
 *
 * @param members - Size of the group.
 * @param loss - Fraction of messages that are lost.
 * @param periods - Number of periods to measure.
 * @param seed - Seed of the run.
 */
export function measureLoad(members: number, loss: number, periods: number, seed: number): Load {
  // The formula includes neither the longer periods that Lifeguard's local health multiplier would cause, nor the extra
  // gossip about dead members.
  const swim = { syncEveryMs: 0, periodMs, indirectPeers, localHealthMax: 0, deadRetentionMs: 0 };
  const group = new SimulatedGroup({ seed, members, network: { loss }, swim });
  group.run(10 * periodMs);
  const before = total(group);
  const bytesBefore = group.bytesSent;
  group.run(periods * periodMs);
  const memberPeriods = members * periods;
  return {
    members,
    loss,
    messages: (total(group) - before) / memberPeriods,
    expected: expectedMessages(loss),
    bytes: (group.bytesSent - bytesBefore) / memberPeriods,
  };
}

/**
 * Returns the expected number of messages per probe. A probe starts with a ping and its ack. If either is lost, the
 * prober sends k ping requests. Each request that arrives causes a ping, its ack, and an ack or nack back to the
 * prober. The total is at most 2 + 4k.
 */
function expectedMessages(loss: number): number {
  const arrives = 1 - loss;
  const indirect = 1 + arrives + arrives ** 2 + arrives;
  return 1 + arrives + (1 - arrives ** 2) * indirectPeers * indirect;
}

function total(group: SimulatedGroup): number {
  return [...group.sent.values()].reduce((sum, count) => sum + count, 0);
}

/** How fast an update spreads. */
export interface Spread {
  readonly members: number;
  /** Periods until half of the group knows the update, and until all members know it. */
  readonly half: number;
  readonly all: number;
}

/**
 * Lets a new member join through an existing one, and measures when the other members learn of the join.
 *
 * @param members - Size of the group.
 * @param trials - Number of trials, each with a new group.
 * @param seed - First seed.
 * @returns The means of all trials.
 */
export function measureSpread(members: number, trials: number, seed: number): Spread {
  const times = Array.from({ length: trials }, (_, trial) => spread(members, seed + trial));
  const mean = (list: readonly number[]) => list.reduce((sum, one) => sum + one, 0) / list.length;
  return { members, half: mean(times.map(({ half }) => half)), all: mean(times.map(({ all }) => all)) };
}

function spread(members: number, seed: number): Spread {
  const knownAt: number[] = [];
  const onEvent = (
    _member: string,
    event: { readonly type: string; readonly member?: string },
    atMs: number,
  ): void => {
    if (event.type === 'joined' && event.member === 'newcomer') knownAt.push(atMs);
  };
  const group = new SimulatedGroup({ seed, members, swim: { syncEveryMs: 0, periodMs }, onEvent });
  group.run(3 * periodMs);
  group.start('newcomer', ['m1']);
  const startedAtMs = group.nowMs;
  for (let period = 0; period < 200 && knownAt.length < members; period++) group.run(periodMs);
  const after = (rank: number) => ((knownAt[rank] ?? Number.POSITIVE_INFINITY) - startedAtMs) / periodMs;
  return { members, half: after(Math.ceil(members / 2) - 1), all: after(members - 1) };
}
