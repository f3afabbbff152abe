/** Measurements of the last five minutes, one sample per second, for the charts of the dashboard. */
import { createHistogram, type RecordableHistogram } from 'node:perf_hooks';
import type { NodeId } from '@synod/core';
import type { TrafficSignals } from '@synod/telemetry';
import type { SampleDocument } from '../api/rest-documents.js';
import type { KnownNode, NodeDirectory } from './node-directory.js';

const sampleMs = 1_000;
const samplesMax = 300;

/** Samples the requests of a gateway and the state of its nodes. */
export class ClusterSamples {
  readonly #directory: Pick<NodeDirectory, 'nodes' | 'leader'>;
  readonly #traffic: () => TrafficSignals;
  /** Refusal counts at the previous sample, by node. The gateway's own count is stored under the key `this`. */
  readonly #refusals = new WeakMap<object, number>();
  readonly #samples: SampleDocument[] = [];
  readonly #timer = setInterval(() => this.#sample(), sampleMs).unref();
  readonly #microseconds = { read: createHistogram({ figures: 2 }), write: createHistogram({ figures: 2 }) };
  readonly #reads = new Map<NodeId, number>();
  #failed = 0;
  #sampledAtMs = performance.now();
  #commitIndex: number | undefined;

  /** @param traffic - Returns the recent traffic of the gateway's own port. */
  constructor(directory: Pick<NodeDirectory, 'nodes' | 'leader'>, traffic: () => TrafficSignals) {
    this.#directory = directory;
    this.#traffic = traffic;
  }

  /** Records a completed request and the response of its node, if any. Failed requests are included in the latency. */
  record(
    kind: 'read' | 'write',
    elapsedMs: number,
    response?: { readonly status: number; readonly node: NodeId },
  ): void {
    this.#microseconds[kind].record(Math.floor(elapsedMs * 1000) + 1);
    if (response === undefined || response.status >= 500 || response.status === 429) this.#failed += 1;
    else if (kind === 'read') this.#reads.set(response.node, (this.#reads.get(response.node) ?? 0) + 1);
  }

  /** Returns the samples after a time, oldest first. */
  since(timeMs: number): readonly SampleDocument[] {
    return this.#samples.filter((sample) => sample.timeMs > timeMs);
  }

  /** Stops sampling. */
  close(): void {
    clearInterval(this.#timer);
  }

  #sample(): void {
    const nowMs = performance.now();
    const rate = (count: number): number => Math.round((count * 10_000) / (nowMs - this.#sampledAtMs)) / 10;
    const nodes = this.#directory.nodes();
    const { read, write } = this.#microseconds;
    const sample = {
      timeMs: Math.round(performance.timeOrigin + nowMs),
      commitsPerSecond: rate(this.#newCommits()),
      readsPerSecond: rate(read.count),
      failuresPerSecond: rate(this.#failed),
      refusalsPerSecond: rate(this.#newRefusals(this, this.#traffic())),
      readMs: percentileMs(read, 50),
      writeMs: percentileMs(write, 50),
      writeP99Ms: percentileMs(write, 99),
      nodes: nodes.map((node) => ({
        id: node.id,
        reads: this.#reads.get(node.id) ?? 0,
        refusalsPerSecond: rate(this.#newRefusals(node, node.status?.signals?.traffic)),
        syncMs: node.reachable ? node.status?.signals?.disk.syncMs : undefined,
        lagEntries: this.#lagOf(node),
      })),
    };
    if (this.#samples.push(sample) > samplesMax) this.#samples.shift();
    this.#sampledAtMs = nowMs;
    this.#failed = 0;
    this.#reads.clear();
    read.reset();
    write.reset();
  }

  #newCommits(): number {
    const index = this.#directory.leader()?.status?.engine?.commitIndex;
    if (index === undefined) return 0;
    const before = this.#commitIndex ?? index;
    this.#commitIndex = Math.max(before, index);
    return this.#commitIndex - before;
  }

  #newRefusals(source: object, traffic: TrafficSignals | undefined): number {
    if (traffic === undefined) return 0;
    const total = traffic.refusals.reduce((sum, { count }) => sum + count, 0);
    const before = this.#refusals.get(source) ?? total;
    this.#refusals.set(source, total);
    // The total can decrease, because counts are dropped when they expire or when a node restarts.
    return Math.max(0, total - before);
  }

  /**
   * Returns how many committed entries a node lacks. Compares the node's own commit index with the leader's match index
   * for the node, and uses the greater one. Either can be too low: the node's status can be outdated, and a new leader
   * starts with a match index of 0.
   */
  #lagOf({ id, status }: KnownNode): number | undefined {
    const leader = this.#directory.leader()?.status?.engine;
    if (leader?.role !== 'leader') return undefined;
    const matchIndex = leader.peers?.find((peer) => peer.id === id)?.matchIndex ?? 0;
    return Math.max(0, leader.commitIndex - Math.max(matchIndex, status?.engine?.commitIndex ?? 0));
  }
}

function percentileMs(microseconds: RecordableHistogram, percent: number): number | undefined {
  return microseconds.count === 0 ? undefined : microseconds.percentile(percent) / 1000;
}
