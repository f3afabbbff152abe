/**
 * A server in use, and the proof that it works.
 *
 * A member whose disk hangs still answers pings, keeps its watches open and passes renewals on, and a deposed leader of
 * etcd 3.4 even confirms them. So only a linearizable read counts as proof: it completes only if a majority confirms
 * the leader, and the member has applied everything that was committed before.
 */
import { describeThrown } from '@synod/core/toolkit';
import { Scope, waitAtMost } from '../cancellation.js';
import type { Channel } from '../wire/channel.js';
import { RpcError, status } from '../wire/rpc.js';

/** Times in milliseconds. */
export const proofMs = {
  /** Pause between two proofs while a stream is open, and after one that has failed. */
  interval: 2500,
  retry: 500,
  /** Time limit of the read, which is enough for an election. */
  limit: 5000,
  /** Age of the last proof at which streams leave the server. */
  stale: 7500,
};

/** What the answer to a linearizable read says about its server. Both are 0 if the read was not permitted. */
export interface Proof {
  readonly raftTerm: number;
  readonly memberId: bigint;
}

/** An open stream. */
export interface MonitoredStream {
  end(error: RpcError): void;
  /** Called regularly with the member that has last proved its progress. Returns whether the stream may continue. */
  readonly check: ((provenMember: bigint) => boolean) | undefined;
}

/** The failure of a stream whose own check has failed. */
export const missedChange = new RpcError(
  status.unavailable,
  'its member does not report a change that others have',
);

/** The connection to one server, from when the client chooses it until the last call on it has ended. */
export class Route {
  readonly channel: Channel;
  readonly startMs = performance.now();
  /** When the last successful proof was requested. */
  provenAtMs = Number.NEGATIVE_INFINITY;
  /** When the first attempt began that the server has left unanswered since its last answer. */
  silentSinceMs: number | undefined;
  readonly #read: (route: Route) => Promise<Proof>;
  readonly #streams = new Set<MonitoredStream>();
  #provenMember = 0n;
  /** The longest wait for an answer among the recent ones. */
  #slowest = { ms: 0, untilMs: 0 };
  #monitoring: Scope | undefined;
  #reading: Promise<unknown> = Promise.resolve();
  #next: Promise<Proof> | undefined;

  /** @param read - Makes a linearizable read on this route. */
  constructor(channel: Channel, read: (route: Route) => Promise<Proof>) {
    this.channel = channel;
    this.#read = read;
  }

  /** How long an answer may take before that says something about its call, rather than about the server's load. */
  get patienceMs(): number {
    return performance.now() < this.#slowest.untilMs ? 2 * this.#slowest.ms : 0;
  }

  /** Records how long the server has taken to answer a call. */
  answered(ms: number): void {
    if (2 * ms > this.patienceMs) this.#slowest = { ms, untilMs: performance.now() + proofMs.interval };
  }

  /** Resolves after a linearizable read that began after this call. Concurrent calls share one. */
  prove(): Promise<Proof> {
    if (this.#next !== undefined) return this.#next;
    this.#next = this.#reading.then(async () => {
      this.#next = undefined;
      const startMs = performance.now();
      const proof = await this.#read(this);
      this.provenAtMs = startMs;
      this.#provenMember = proof.memberId;
      return proof;
    });
    this.#reading = this.#next.catch(() => {});
    return this.#next;
  }

  /** Ends a stream when the server has made no progress for too long. Returns a function that stops this. */
  monitor(stream: MonitoredStream): () => void {
    this.#streams.add(stream);
    if (this.#monitoring === undefined) {
      this.#monitoring = new Scope();
      void this.#proveRegularly(this.#monitoring.signal);
      void this.#checkRegularly(this.#monitoring.signal);
    }
    return () => {
      this.#streams.delete(stream);
      if (this.#streams.size > 0) return;
      this.#monitoring?.end();
      this.#monitoring = undefined;
    };
  }

  async #proveRegularly(signal: AbortSignal): Promise<void> {
    const ageMs = () => performance.now() - this.provenAtMs;
    for (;;) {
      await waitAtMost(Math.max(proofMs.retry, proofMs.interval - ageMs()), signal);
      if (signal.aborted) return;
      try {
        // The renewal of a lease may have brought a proof meanwhile.
        if (ageMs() > proofMs.interval - proofMs.retry) await this.prove();
      } catch (error) {
        if (ageMs() < proofMs.stale - proofMs.retry) continue;
        const problem = new RpcError(status.unavailable, `no progress: ${describeThrown(error)}`);
        for (const { end } of [...this.#streams]) end(problem);
      }
    }
  }

  /** Does not wait for the proofs, because a proxy can send each of those to a member that does not answer. */
  async #checkRegularly(signal: AbortSignal): Promise<void> {
    for (;;) {
      await waitAtMost(proofMs.interval, signal);
      if (signal.aborted) return;
      for (const { end, check } of this.#streams)
        if (this.#provenMember !== 0n && check?.(this.#provenMember) === false) end(missedChange);
    }
  }
}
