/** Collects the signals of a node, and publishes an event when a signal crosses its threshold. */

import { statfs } from 'node:fs/promises';
import type { NodeId } from '@synod/core';
import type { ClusterNode, NodeEvent } from '@synod/node';
import type { Condition, DiskSignals, SignalsDocument } from '../documents/explain-documents.js';
import { systemOf } from '../documents/node-status.js';
import type { EventDocument } from '../documents/status-documents.js';
import { answerPings, LinkMonitor, readHalfOpenPorts } from './link-monitor.js';
import {
  describeSpace,
  describeStep,
  describeSync,
  formatDuration,
  isFilling,
  isSlow,
  limits,
  median,
  overloadOf,
} from './quantities.js';
import type { RecentTraffic } from './recent-traffic.js';

const tickMs = 250;
const ticksPerSample = 4;
const halfOpenPortsMax = 256;

/** The signals of a node. */
export class NodeSignals {
  /** Called with each measured round trip. */
  onRoundTrip: ((peer: NodeId, ms: number) => void) | undefined;
  readonly #node: ClusterNode<unknown>;
  readonly #traffic: RecentTraffic;
  readonly #onEvent: (event: EventDocument['event']) => void;
  readonly #disk: DiskMonitor;
  readonly #links = new Map<NodeId, LinkMonitor>();
  readonly #beganAtMs = new Map<Condition, number>();
  readonly #timer: NodeJS.Timeout;
  #ticks = 0;
  #tickedAtMs: number | undefined;
  /** Wall clock minus monotonic clock. */
  #clockBaseMs = Date.now() - performance.now();
  #stalls = 0;
  #stall: { readonly durationMs: number; readonly atMs: number } | undefined;
  #step: { readonly stepMs: number; readonly atMs: number } | undefined;
  #halfOpenPorts: readonly number[] = [];
  #commitIndex = 0;

  /** Starts measuring. */
  constructor(
    node: ClusterNode<unknown>,
    traffic: RecentTraffic,
    onEvent: (event: EventDocument['event']) => void,
  ) {
    this.#node = node;
    this.#traffic = traffic;
    this.#onEvent = onEvent;
    this.#disk = new DiskMonitor(systemOf(node.platform)?.directory);
    this.#updateLinks();
    answerPings(node, (peer) => this.#links.get(peer));
    this.#timer = setInterval(() => {
      this.#checkClocks();
      if (this.#ticks++ % ticksPerSample !== 0) return;
      this.#sampleLinks();
      this.#sampleDisk();
      this.#sampleService();
    }, tickMs).unref();
  }

  /** Records an event of the node. */
  observe(event: NodeEvent['event']): void {
    if (event.type === 'saved') this.#disk.saved(event.durationMs);
    else if ('peer' in event && event.peer !== undefined) this.#links.get(event.peer)?.observe(event);
  }

  /** Returns the URL for clients and operators that a peer has reported. */
  clientUrlOf(peer: NodeId): string | undefined {
    return this.#links.get(peer)?.clientUrl;
  }

  /** Returns the signals. Client addresses are omitted if `withClients` is false. */
  document(withClients = true): SignalsDocument {
    const ageOf = (atMs: number): number => Math.round(performance.now() - atMs);
    const traffic = this.#traffic.document();
    return {
      peers: [...this.#links.values()].map((link) => link.document()),
      disk: this.#disk.document(),
      traffic: withClients ? traffic : { ...traffic, clients: [] },
      stalls: this.#stalls,
      lastStall: this.#stall && { durationMs: this.#stall.durationMs, ageMs: ageOf(this.#stall.atMs) },
      lastClockStep: this.#step && { stepMs: this.#step.stepMs, ageMs: ageOf(this.#step.atMs) },
      lastedMs: Object.fromEntries([...this.#beganAtMs].map(([condition, atMs]) => [condition, ageOf(atMs)])),
      halfOpenPorts: this.#halfOpenPorts,
    };
  }

  /** Stops measuring. */
  close(): void {
    clearInterval(this.#timer);
  }

  #checkClocks(): void {
    const atMs = performance.now();
    const baseMs = Date.now() - atMs;
    // A pause between the readings of the two clocks would look like a jump of the wall clock.
    if (performance.now() - atMs > 10) return;
    const durationMs = Math.round(atMs - (this.#tickedAtMs ?? atMs) - tickMs);
    const stepMs = Math.round(baseMs - this.#clockBaseMs);
    this.#tickedAtMs = atMs;
    this.#clockBaseMs = baseMs;
    if (durationMs > limits.stallMs) {
      this.#stalls += 1;
      this.#stall = { durationMs, atMs };
      for (const link of this.#links.values()) link.resumed();
      // A write that was in flight was delayed by the stall of this process, so do not count that time against the
      // disk.
      void this.#disk.sample(false);
      this.#publish('processStalled', `the process was paused or busy for ${formatDuration(durationMs)}`, {
        durationMs,
      });
    }
    if (Math.abs(stepMs) > limits.clockMs) {
      this.#step = { stepMs, atMs };
      this.#publish('clockStepped', describeStep(stepMs), { stepMs });
    }
  }

  #updateLinks(): void {
    const peers = this.#node.knownPeers().map(({ id, address = '' }) => ({ id, address }));
    for (const [id, link] of this.#links)
      if (peers.find((peer) => peer.id === id)?.address !== link.document().address) this.#links.delete(id);
    for (const peer of peers.filter(({ id }) => !this.#links.has(id)))
      this.#links.set(
        peer.id,
        new LinkMonitor(peer, this.#node.platform.transport.connected().includes(peer.id)),
      );
  }

  #sampleLinks(): void {
    this.#updateLinks();
    let losesPackets = false;
    for (const [peer, link] of this.#links) {
      void link.ping(this.#node.peers).then((ms) => ms === undefined || this.onRoundTrip?.(peer, ms));
      void link.probe();
      const { silentMs, failure, refusal, probe } = link.document();
      losesPackets ||= probe?.result === 'unreachable';
      const reason =
        refusal !== undefined && probe === undefined ? `${refusal.code}: ${refusal.reason}` : failure;
      if (silentMs > limits.silentMs && reason !== undefined)
        this.#publish('connectionFailed', `no connection to ${peer}: ${reason}`, { peer, reason });
    }
    if (!losesPackets) this.#halfOpenPorts = [];
    else
      void readHalfOpenPorts(systemOf(this.#node.platform)?.transport.address?.port ?? 0).then((ports) => {
        // Keep earlier ports: if the local firewall drops the SYN-ACK, Linux forgets the connection after a second.
        this.#halfOpenPorts = [...new Set([...this.#halfOpenPorts, ...ports])].slice(-halfOpenPortsMax);
      });
  }

  #sampleDisk(): void {
    const isFull = this.#node.platform.storage.space?.isFull === true;
    void this.#disk.sample(!isFull && this.#node.replica.status().savesInFlight > 0);
    const disk = this.#disk.document();
    this.#set('diskFull', isFull);
    if (this.#set('diskFilling', isFilling(disk)) === 'began')
      this.#publish('diskFilling', `the disk is almost full: ${describeSpace(disk)}`);
    const change = this.#set('diskSlow', isSlow(disk));
    if (change === 'began')
      this.#publish('diskSlow', `the disk is slow: ${describeSync(disk)}, the limit is ${limits.syncMs} ms`);
    if (change === 'ended' && disk.syncMs !== undefined)
      this.#publish('diskFast', `the disk is no longer slow: ${describeSync(disk)}`);
  }

  #sampleService(): void {
    const { engine, diverged } = this.#node.replica.status();
    const { commitIndex, lastIndex, role, leader } = engine;
    this.#set('noLeader', leader === undefined);
    this.#set('diverged', diverged);
    this.#set(
      'commitStuck',
      role === 'leader' && lastIndex > commitIndex && commitIndex === this.#commitIndex,
    );
    this.#commitIndex = commitIndex;
    const { lastedMs, traffic } = this.document();
    if ((lastedMs.commitStuck ?? 0) > limits.blockedMs)
      this.#publish('writesWait', `writes wait: no majority has stored entry ${commitIndex + 1}`);
    if (this.#set('overloaded', overloadOf(traffic).length > 0) === 'began')
      this.#publish(
        'clientsRefused',
        `clients are refused because of overload; the busiest client is ${traffic.clients[0]?.address ?? 'unknown'}`,
      );
  }

  #set(condition: Condition, holds: boolean): 'began' | 'ended' | undefined {
    if (holds === this.#beganAtMs.has(condition)) return undefined;
    if (holds) this.#beganAtMs.set(condition, performance.now());
    else this.#beganAtMs.delete(condition);
    return holds ? 'began' : 'ended';
  }

  #publish(type: string, message: string, fields: object = {}): void {
    this.#onEvent({ type, message, ...fields });
  }
}

const savesKept = 15;
const savesMin = 3;
const saveAgeMsMax = 30_000;

/** Measures the speed and the free space of the disk of a node. */
class DiskMonitor {
  readonly #directory: string | undefined;
  readonly #recent: { readonly durationMs: number; readonly atMs: number }[] = [];
  #saves = 0;
  #blockedAtMs: number | undefined;
  #space: Pick<DiskSignals, 'freeBytes' | 'totalBytes'> = {};
  #isReadingSpace = false;

  /** @param directory - A directory on the disk; `undefined` for a node in memory. */
  constructor(directory: string | undefined) {
    this.#directory = directory;
  }

  /** Records that a write became durable. */
  saved(durationMs: number): void {
    this.#recent[this.#saves++ % savesKept] = { durationMs, atMs: performance.now() };
    this.#blockedAtMs = undefined;
  }

  /** Records whether writes are in flight, and reads the free space. */
  async sample(isSaving: boolean): Promise<void> {
    this.#blockedAtMs = isSaving ? (this.#blockedAtMs ?? performance.now()) : undefined;
    // Allow only one call at a time. On a blocked disk, further calls would occupy all threads of Node's thread pool.
    if (this.#isReadingSpace || this.#directory === undefined) return;
    this.#isReadingSpace = true;
    this.#space = await statfs(this.#directory).then(
      ({ bavail, blocks, bsize }) => ({ freeBytes: bavail * bsize, totalBytes: blocks * bsize }),
      () => ({}),
    );
    this.#isReadingSpace = false;
  }

  /** Returns the measurements. */
  document(): DiskSignals {
    const nowMs = performance.now();
    const recent = this.#recent.filter(({ atMs }) => nowMs - atMs < saveAgeMsMax);
    return {
      syncMs: recent.length < savesMin ? undefined : median(recent.map(({ durationMs }) => durationMs)),
      blockedMs: Math.round(nowMs - (this.#blockedAtMs ?? nowMs)),
      ...this.#space,
    };
  }
}
