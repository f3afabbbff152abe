/**
 * The time without a leader after a crash, as in the Raft paper (§9.3, figure 16), with tolerances for fewer trials.
 * Five servers have logs of different lengths, so that some cannot be elected. The leader broadcasts its heartbeats and
 * then crashes at a random time within half of the minimum election timeout.
 */
import { Random } from '@synod/core';
import { DiskModel, SteppedCluster, type SteppedNode } from '@synod/testing';
import { describe, expect, it } from 'vitest';
import { createRaftEngine, type RaftMessage, raftMessageCodec } from '../src/index.js';

/** Parameters of a trial. */
interface TrialOptions {
  /** Range of the election timeouts. */
  readonly range: { readonly leastMs: number; readonly mostMs: number };
  readonly seed: number;
  /** Whether pre-vote is used. It was not used in the paper. */
  readonly preVote: boolean;
}

interface Planned {
  readonly atMs: number;
  readonly run: () => void;
}

/**
 * Lengths of the logs. Of the four remaining servers, only those with the two longest logs can win a majority of five.
 */
const logLengths = [6, 5, 4, 3, 2] as const;

/**
 * Delays of messages and disk writes. The candidate's write, its request, the voter's write and the answer take about 7
 * ms together. In the paper a broadcast took about 15 ms, but the paper does not say how long a vote request took to
 * reach the voters. Split votes depend only on that delay.
 */
const leastDelayMs = 2;
const delaySpreadMs = 1;
const saveMs = 1;

/** Time without a leader after which a trial is given up. */
const giveUpMs = 10_000;

describe('time without a leader', () => {
  it('exceeds 10 s in most trials without randomness, because of split votes', () => {
    expect(quantile(measure(150, 150, { trials: 10 }), 0.5)).toBe(Number.POSITIVE_INFINITY);
  });

  it('has a median below 500 ms with 5 ms of randomness, and a maximum below 1 s with 50 ms', () => {
    expect(quantile(measure(150, 155), 0.5)).toBeLessThan(500);
    expect(quantile(measure(150, 200), 1)).toBeLessThan(1000);
  });

  it('is about 35 ms on average with timeouts of 12 to 24 ms', () => {
    const timesMs = measure(12, 24);
    const meanMs = timesMs.reduce((sum, time) => sum + time, 0) / timesMs.length;
    expect(meanMs).toBeGreaterThan(15);
    expect(meanMs).toBeLessThan(60);
  });

  it('is shorter with pre-vote, because servers that cannot win do not split votes', () => {
    expect(quantile(measure(150, 155, { preVote: true }), 0.99)).toBeLessThan(
      quantile(measure(150, 155), 0.99),
    );
  });

  it('is the same for the same seed, and different for other seeds', () => {
    const first = measure(150, 300);
    expect(measure(150, 300)).toEqual(first);
    expect(measure(150, 300, { seed: 1000 })).not.toEqual(first);
  });
});

/** Returns the times of the trials in ascending order; `Infinity` for those that were given up. */
function measure(leastMs: number, mostMs: number, { trials = 60, seed = 1, preVote = false } = {}): number[] {
  return Array.from({ length: trials }, (_, trial) =>
    new Trial({ range: { leastMs, mostMs }, seed: seed + trial, preVote }).run(),
  ).sort((left, right) => left - right);
}

function quantile(sorted: readonly number[], share: number): number {
  return sorted[Math.ceil(share * sorted.length) - 1] ?? Number.NaN;
}

class Trial {
  readonly #options: TrialOptions;
  readonly #random: Random;
  readonly #cluster: SteppedCluster<RaftMessage>;
  /** Time at which each server's disk will have finished all writes. */
  readonly #diskIdleAtMs = new Map<string, number>();
  /** Scheduled events, ordered by time. */
  readonly #planned: Planned[] = [];
  #nowMs = 0;
  /** After this time, the next broadcast of heartbeats is the last one before the crash. */
  readonly #settledAtMs: number;
  #crashAtMs = Number.POSITIVE_INFINITY;
  #isSilenced = false;

  constructor(options: TrialOptions) {
    this.#options = options;
    this.#random = new Random(`${options.seed}/world`);
    this.#settledAtMs = 4 * options.range.mostMs;
    const { range, seed, preVote } = options;
    const disks = Object.fromEntries(
      logLengths.map((length, position) => [`s${position + 1}`, diskOf(length)]),
    );
    const timing = {
      electionTicks: range.leastMs,
      electionSpreadTicks: range.mostMs - range.leastMs + 1,
      heartbeatTicks: Math.floor(range.leastMs / 3),
    };
    this.#cluster = new SteppedCluster({
      create: (start) => createRaftEngine({ ...start, ...timing, preVote, seed: `${seed}/${start.id}` }),
      codec: raftMessageCodec,
      ids: Object.keys(disks),
      disks,
      checks: false,
      observe: (server, activity) => {
        if (activity.type === 'saving') this.#save(server);
      },
    });
    this.#cluster.autoSave = false;
  }

  run(): number {
    const [, ...others] = this.#cluster.nodes.values();
    this.#act('s1', (leader) => leader.step({ type: 'campaign' }));
    // A change of role comes with an event, and asking every server for its status in each millisecond is slow.
    const isElected = (server: SteppedNode<RaftMessage>) =>
      server.events.splice(0).length > 0 && server.role === 'leader';
    while (this.#nowMs < this.#settledAtMs + 2 * this.#options.range.mostMs + giveUpMs) {
      this.#oneMillisecond();
      if (this.#nowMs > this.#crashAtMs && others.some(isElected)) return this.#nowMs - this.#crashAtMs;
    }
    return Number.POSITIVE_INFINITY;
  }

  /** Advances the time by one millisecond, which is one tick. */
  #oneMillisecond(): void {
    const endMs = this.#nowMs + 1;
    for (let next = this.#planned[0]; next !== undefined && next.atMs < endMs; next = this.#planned[0]) {
      this.#planned.shift();
      next.run();
    }
    this.#nowMs = endMs;
    for (const id of this.#cluster.nodes.keys()) this.#act(id, (server) => server.step({ type: 'tick' }));
  }

  /** Lets a server do something, unless it has crashed, and sends the resulting messages. */
  #act(id: string, action: (server: SteppedNode<RaftMessage>) => void): void {
    if (id === 's1' && this.#nowMs >= this.#crashAtMs) return;
    action(this.#cluster.node(id));
    this.#send(id === 's1', this.#cluster.network.splice(0));
  }

  #save({ id }: SteppedNode<RaftMessage>): void {
    const idleAtMs = this.#diskIdleAtMs.get(id) ?? 0;
    const doneAtMs = Math.max(this.#nowMs, idleAtMs) + saveMs;
    this.#diskIdleAtMs.set(id, doneAtMs);
    this.#plan(doneAtMs, () => this.#act(id, (server) => server.saveOldest()));
  }

  #send(isLeader: boolean, messages: readonly RaftMessage[]): void {
    if (isLeader && this.#isSilenced) return;
    let isLastBroadcast = false;
    for (const message of messages) {
      // Drop the leader's entries, so that the logs keep their different lengths.
      if (message.type === 'appendEntries' && isLeader) continue;
      if (message.type === 'heartbeat' && this.#nowMs >= this.#settledAtMs) isLastBroadcast = isLeader;
      const delayMs = leastDelayMs + this.#random.float() * delaySpreadMs;
      this.#plan(this.#nowMs + delayMs, () => this.#act(message.to, () => this.#cluster.deliver(message)));
    }
    if (!isLastBroadcast) return;
    this.#isSilenced = true;
    this.#crashAtMs = this.#nowMs + (this.#random.float() * this.#options.range.leastMs) / 2;
  }

  #plan(atMs: number, run: () => void): void {
    let position = this.#planned.length;
    while (position > 0 && (this.#planned[position - 1]?.atMs ?? 0) > atMs) position--;
    this.#planned.splice(position, 0, { atMs, run });
  }
}

function diskOf(length: number): DiskModel {
  const disk = new DiskModel();
  for (let index = 1; index <= length; index++)
    disk.entries.set(index, { index, term: 1, kind: 'command', data: Uint8Array.of(index - 1) });
  return disk;
}
