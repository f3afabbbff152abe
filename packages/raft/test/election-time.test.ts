/**
 * The time without a leader after a crash, as in the Raft paper (§9.3, figure 16), with tolerances for fewer trials.
 * Five servers have logs of different lengths, so that some cannot be elected. The leader broadcasts its heartbeats and
 * then crashes at a random time within half of the minimum election timeout.
 */
import {
  type ConsensusEngine,
  createMembership,
  EffectExecutor,
  type Entry,
  logStart,
  type Membership,
  type PendingSave,
  Random,
  type RecoveredState,
} from '@synod/core';
import { describe, expect, it } from 'vitest';
import { createRaftEngine, type RaftMessage } from '../src/index.js';

/** Parameters of a trial. */
interface TrialOptions {
  /** Range of the election timeouts. */
  readonly range: { readonly leastMs: number; readonly mostMs: number };
  readonly seed: number;
  /** Whether pre-vote is used. It was not used in the paper. */
  readonly preVote: boolean;
}

interface Server {
  readonly id: string;
  readonly engine: ConsensusEngine<RaftMessage>;
  readonly executor: EffectExecutor<RaftMessage>;
  /** Time at which the server's disk will have finished all writes. */
  diskIdleAtMs: number;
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
  readonly #servers: readonly Server[];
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
    const membership = createMembership(logLengths.map((_, position) => `s${position + 1}`));
    this.#servers = logLengths.map((length, position) =>
      this.#newServer(`s${position + 1}`, membership, logOf(length)),
    );
  }

  run(): number {
    const [leader] = this.#servers;
    if (leader === undefined) return Number.POSITIVE_INFINITY;
    leader.engine.step({ type: 'campaign' });
    this.#settle(leader);
    while (this.#nowMs < this.#settledAtMs + 2 * this.#options.range.mostMs + giveUpMs) {
      this.#oneMillisecond();
      const successor = this.#servers.slice(1).find(({ engine }) => engine.status().role === 'leader');
      if (successor !== undefined && this.#nowMs > this.#crashAtMs) return this.#nowMs - this.#crashAtMs;
    }
    return Number.POSITIVE_INFINITY;
  }

  #newServer(id: string, membership: Membership, recovered: RecoveredState): Server {
    const { range, seed, preVote } = this.#options;
    const engine = createRaftEngine({
      id,
      group: 0,
      membership,
      recovered,
      seed: `${seed}/${id}`,
      preVote,
      electionTicks: range.leastMs,
      electionSpreadTicks: range.mostMs - range.leastMs + 1,
      heartbeatTicks: Math.floor(range.leastMs / 3),
    });
    const executor = new EffectExecutor<RaftMessage>({
      step: (input) => engine.step(input),
      send: (messages) => this.#send(server, messages),
      save: (save) => this.#save(server, save),
      // The servers have no state machine.
      sendSnapshot: () => undefined,
      install: () => undefined,
      apply: () => undefined,
      answer: () => undefined,
    });
    const server: Server = { id, engine, executor, diskIdleAtMs: 0 };
    return server;
  }

  /** Advances the time by one millisecond, which is one tick. */
  #oneMillisecond(): void {
    const endMs = this.#nowMs + 1;
    for (let next = this.#planned[0]; next !== undefined && next.atMs < endMs; next = this.#planned[0]) {
      this.#planned.shift();
      next.run();
    }
    this.#nowMs = endMs;
    for (const server of this.#servers) {
      if (this.#isDown(server)) continue;
      server.engine.step({ type: 'tick' });
      this.#settle(server);
    }
  }

  #settle(server: Server): void {
    const { engine, executor } = server;
    for (let effects = engine.takeEffects(); effects !== undefined; effects = engine.takeEffects())
      executor.execute(effects);
  }

  #save(server: Server, save: PendingSave<RaftMessage>): void {
    if (save.write !== undefined) server.diskIdleAtMs = Math.max(this.#nowMs, server.diskIdleAtMs) + saveMs;
    this.#plan(server.diskIdleAtMs, () => {
      if (this.#isDown(server)) return;
      server.executor.saved(save);
      this.#settle(server);
    });
  }

  #send(server: Server, messages: readonly RaftMessage[]): void {
    const isLeader = server === this.#servers[0];
    if (isLeader && this.#isSilenced) return;
    let isLastBroadcast = false;
    for (const message of messages) {
      // Drop the leader's entries, so that the logs keep their different lengths.
      if (message.type === 'appendEntries' && isLeader) continue;
      if (message.type === 'heartbeat' && this.#nowMs >= this.#settledAtMs) isLastBroadcast = isLeader;
      const delayMs = leastDelayMs + this.#random.float() * delaySpreadMs;
      this.#plan(this.#nowMs + delayMs, () => this.#deliver(message));
    }
    if (!isLastBroadcast) return;
    this.#isSilenced = true;
    this.#crashAtMs = this.#nowMs + (this.#random.float() * this.#options.range.leastMs) / 2;
  }

  #deliver(message: RaftMessage): void {
    const server = this.#servers.find(({ id }) => id === message.to);
    if (server === undefined || this.#isDown(server)) return;
    server.engine.step({ type: 'receive', message });
    this.#settle(server);
  }

  #isDown(server: Server): boolean {
    return server === this.#servers[0] && this.#nowMs >= this.#crashAtMs;
  }

  #plan(atMs: number, run: () => void): void {
    let position = this.#planned.length;
    while (position > 0 && (this.#planned[position - 1]?.atMs ?? 0) > atMs) position--;
    this.#planned.splice(position, 0, { atMs, run });
  }
}

function logOf(length: number): RecoveredState {
  const entries = Array.from({ length }, (_, position): Entry => {
    return { index: position + 1, term: 1, kind: 'command', data: Uint8Array.of(position) };
  });
  return { discarded: logStart, entries };
}
