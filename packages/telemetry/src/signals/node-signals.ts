/** Collects the signals of a node, and publishes an event when one of its findings begins or ends. */

import { randomUUID } from 'node:crypto';
import { statfs } from 'node:fs/promises';
import type { NodeId } from '@synod/core';
import type { ClusterNode, NodeEvent } from '@synod/node';
import { guarded } from '@synod/node/internal';
import type { Delay, DiskSignals, Finding, SignalsDocument } from '../documents/explain-documents.js';
import { systemOf } from '../documents/node-status.js';
import type { EventDocument } from '../documents/status-documents.js';
import { isOfKind } from '../explain/finding-kinds.js';
import { answerPings, LinkMonitor, readHalfOpenPorts } from './link-monitor.js';
import { Occurrences } from './occurrences.js';
import { ProcessMonitor } from './process-monitor.js';
import { delays, describeStep, formatDuration, limits, median } from './quantities.js';
import type { RecentTraffic } from './recent-traffic.js';

/** What the signals need from the observer of the node. */
interface Observer {
  readonly traffic: RecentTraffic;
  publish(event: EventDocument['event']): void;
  /** Returns the findings that follow from the node's own status, the most important first. */
  ownFindings(): readonly Pick<Finding, 'code' | 'cause'>[];
}

const tickMs = 250;
const sharedLateMs = 10;
const ticksPerSample = 4;
const halfOpenPortsMax = 256;
/** Time for which a finding must be absent until it counts as ended, so that the log does not alternate. */
const endedMs = 20_000;

/** Kinds of occurrences whose details are the text of a finding or of a failure. */
const isPrivate = /^([A-Z]|restarted)/;

/** The signals of a node. */
export class NodeSignals {
  /** Called with each measured round trip. */
  onRoundTrip: ((peer: NodeId, ms: number) => void) | undefined;
  readonly #node: ClusterNode<unknown>;
  readonly #observer: Observer;
  readonly #start = randomUUID().slice(0, 8);
  readonly #history = new Occurrences();
  readonly #process = new ProcessMonitor();
  readonly #findings = new Map<string, { readonly cause: string; readonly seenAtMs: number }>();
  readonly #disk: DiskMonitor;
  readonly #links = new Map<NodeId, LinkMonitor>();
  readonly #beganAtMs = new Map<string, number>();
  readonly #timer: NodeJS.Timeout;
  readonly #leaveNodeTick: (() => void) | undefined;
  #tickedAtMs = 0;
  #ticks = 0;
  /** The problem that this node reports to its peers. */
  #report = '';
  /** Wall clock minus monotonic clock. */
  #clockBaseMs = Date.now() - performance.now();
  #stalls = 0;
  #lastStall: Delay | undefined;
  #step: { readonly stepMs: number; readonly atMs: number } | undefined;
  #halfOpenPorts: readonly number[] = [];
  #commitIndex = 0;
  /** The last term in which a leader was known. */
  #term: number | undefined;

  /** Starts measuring. */
  constructor(node: ClusterNode<unknown>, observer: Observer) {
    this.#node = node;
    this.#observer = observer;
    this.#disk = new DiskMonitor(systemOf(node.platform)?.directory);
    node.onProgress(({ event }) => event.type === 'saved' && this.#saved(event.durationMs));
    this.#updateLinks();
    answerPings(node, (peer) => this.#links.get(peer));
    const tick = guarded(`the monitoring of ${node.id}`, () => {
      this.#tickedAtMs = performance.now();
      this.#checkStall();
      this.#checkClock();
      if (this.#ticks++ % ticksPerSample !== 0) return;
      this.#sampleLinks();
      this.#sampleService();
      this.#sampleFindings();
    });
    // Where the node wakes at this interval anyway, the timer fires only if the node's tick is late or has ended.
    const isShared = node.idleTickMs === tickMs;
    this.#timer = setInterval(tick, isShared ? tickMs + sharedLateMs : tickMs).unref();
    const onNodeTick = (): void => {
      this.#timer.refresh();
      if (performance.now() - this.#tickedAtMs > sharedLateMs) tick();
    };
    this.#leaveNodeTick = isShared ? node.every(tickMs, onNodeTick) : undefined;
  }

  /** Records an event of the node. */
  observe(event: NodeEvent['event']): void {
    if (
      (event.type === 'peerRefused' || event.type === 'refusedByPeer') &&
      event.refusal.code === 'WRONG_EPOCH'
    )
      this.#history.add('otherEpoch', () => event.refusal.reason);
    else if (event.type === 'refused' && event.by === 'us' && !this.#links.has(event.peer ?? ''))
      this.#history.add('refusedNode', () => event.refusal.reason);
    else if ('peer' in event && event.peer !== undefined) this.#links.get(event.peer)?.observe(event);
    else if (event.type === 'leaderChanged' && event.leader !== undefined)
      this.#leaderIs(event.leader, event.term);
    else if (event.type === 'campaignStarted' && this.#term !== undefined)
      this.#history.add('campaigned', () => event.reason);
    else if (event.type === 'roleChanged' && event.from === 'leader')
      this.#history.add('steppedDown', () => event.reason);
    else if (event.type === 'failed' && 'reason' in event) {
      this.#report = `it failed: ${event.reason}`;
      for (const link of this.#links.values()) void this.#ping(link);
    }
  }

  /** Returns the URL for clients and operators that a peer has reported. */
  clientUrlOf(peer: NodeId): string | undefined {
    return this.#links.get(peer)?.clientUrl;
  }

  /** Returns the signals. If `withClients` is false, it omits the texts that can name clients or quote their data. */
  document(withClients = true): SignalsDocument {
    const ageOf = (atMs: number): number => Math.round(performance.now() - atMs);
    const { tickMs, heartbeatTicks, electionTicks } = this.#node.timing;
    return {
      peers: [...this.#links.values()].map((link) => ({
        ...link.document(),
        ...(!withClients && { lastReport: undefined }),
      })),
      disk: this.#disk.document(),
      traffic: this.#observer.traffic.document(withClients),
      process: this.#process.document(),
      timing: { heartbeatMs: tickMs * heartbeatTicks, electionMs: tickMs * electionTicks },
      history: this.#history
        .document()
        .map((each) => (withClients || !isPrivate.test(each.kind) ? each : { ...each, detail: '' })),
      stalls: this.#stalls,
      lastStall: this.#lastStall,
      lastClockStep: this.#step && { stepMs: this.#step.stepMs, ageMs: ageOf(this.#step.atMs) },
      lastedMs: Object.fromEntries([...this.#beganAtMs].map(([condition, atMs]) => [condition, ageOf(atMs)])),
      halfOpenPorts: this.#halfOpenPorts,
    };
  }

  /** Stops measuring. */
  close(): void {
    this.#leaveNodeTick?.();
    clearInterval(this.#timer);
  }

  #saved(durationMs: number): void {
    if (durationMs <= limits.syncMs) return this.#disk.saved(durationMs);
    // The time for which this process did not run says nothing about the disk.
    const syncMs = Math.max(0, durationMs - this.#process.lateMsSince(performance.now() - durationMs));
    this.#disk.saved(syncMs);
    if (syncMs > limits.requestMs) this.#history.add('slowSync', () => formatDuration(syncMs));
  }

  #leaderIs(leader: NodeId, term: number): void {
    if (term !== (this.#term ?? term)) this.#history.add('leaderChanged', () => `${leader} in term ${term}`);
    this.#term = term;
  }

  #checkStall(): void {
    const { lateMs, delay } = this.#process.tick(tickMs);
    if (lateMs <= limits.stallMs) return;
    const durationMs = Math.round(lateMs);
    const detail = `${delays[delay]} for ${formatDuration(durationMs)}`;
    this.#stalls += 1;
    // Set together with the detail, so that both describe the same stall.
    this.#history.add('stalled', () => {
      this.#lastStall = delay;
      return detail;
    });
    for (const link of this.#links.values()) link.resumed();
    // A write that was in flight was delayed by the stall of this process, so do not count that time against the disk.
    void this.#disk.sample(false);
    this.#publish('processStalled', `the process ${detail}`, { durationMs });
  }

  #checkClock(): void {
    const atMs = performance.now();
    const baseMs = Date.now() - atMs;
    // A pause between the readings of the two clocks would look like a jump of the wall clock.
    if (performance.now() - atMs > 10) return;
    const stepMs = Math.round(baseMs - this.#clockBaseMs);
    this.#clockBaseMs = baseMs;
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
        new LinkMonitor(peer, this.#node.platform.transport.connected().includes(peer.id), this.#history),
      );
  }

  #sampleLinks(): void {
    this.#updateLinks();
    const system = systemOf(this.#node.platform);
    const stats = system?.transport.stats().peers;
    let losesPackets = false;
    for (const [peer, link] of this.#links) {
      link.read(stats?.find((each) => each.peer === peer));
      void this.#ping(link).then((ms) => ms === undefined || this.onRoundTrip?.(peer, ms));
      link.probe().catch(() => undefined);
      const { silentMs, failure, refusal, probe } = link.document();
      losesPackets ||= probe?.result === 'unreachable';
      const reason =
        refusal !== undefined && probe === undefined ? `${refusal.code}: ${refusal.reason}` : failure;
      if (silentMs > limits.silentMs && reason !== undefined)
        this.#publish('connectionFailed', `no connection to ${peer}: ${reason}`, { peer, reason });
    }
    if (!losesPackets) this.#halfOpenPorts = [];
    else
      void readHalfOpenPorts(system?.transport.address?.port ?? 0).then((ports) => {
        // Keep earlier ports: if the local firewall drops the SYN-ACK, Linux forgets the connection after a second.
        this.#halfOpenPorts = [...new Set([...this.#halfOpenPorts, ...ports])].slice(-halfOpenPortsMax);
      });
  }

  #ping(link: LinkMonitor): Promise<number | undefined> {
    return link.ping(this.#node.peers, `${this.#start} ${this.#report}`);
  }

  #sampleService(): void {
    const { engine, savesInFlight } = this.#node.status();
    void this.#disk.sample(this.#node.platform.storage.space?.isFull !== true && savesInFlight > 0);
    const { commitIndex, lastIndex, role, leader } = engine;
    this.#set('noLeader', leader === undefined);
    this.#set(
      'commitStuck',
      role === 'leader' && lastIndex > commitIndex && commitIndex === this.#commitIndex,
    );
    this.#commitIndex = commitIndex;
    const stuckAtMs = this.#beganAtMs.get('commitStuck');
    if (stuckAtMs !== undefined && performance.now() - stuckAtMs > limits.blockedMs)
      this.#publish('writesWait', `writes wait: no majority has stored entry ${commitIndex + 1}`);
  }

  #sampleFindings(): void {
    if (this.#node.state === 'failed' || this.#node.state === 'closed') return;
    const nowMs = performance.now();
    const findings = this.#observer.ownFindings();
    for (const { code, cause } of findings) {
      const isNew = !this.#findings.has(code);
      this.#findings.set(code, { cause, seenAtMs: nowMs });
      this.#set(code, true);
      if (isNew && !isOfKind(code, 'hasOwnEvent')) this.#publish('findingBegan', cause, { code });
    }
    for (const [code, { cause, seenAtMs }] of this.#findings) {
      if (nowMs - seenAtMs < endedMs) continue;
      const lastedMs = seenAtMs - (this.#beganAtMs.get(code) ?? seenAtMs);
      this.#findings.delete(code);
      this.#set(code, false);
      this.#history.add(code, () => cause, undefined, seenAtMs);
      if (!isOfKind(code, 'hasOwnEvent'))
        this.#publish('findingEnded', `${code} has ended after ${formatDuration(lastedMs)}`, { code });
    }
    this.#report = findings
      .flatMap(({ code }) => (isOfKind(code, 'endsProcess', 'silencesProcess') ? code : []))
      .join(', ');
  }

  #set(condition: string, holds: boolean): void {
    if (!holds) this.#beganAtMs.delete(condition);
    else if (!this.#beganAtMs.has(condition)) this.#beganAtMs.set(condition, performance.now());
  }

  #publish(type: string, message: string, fields: object = {}): void {
    this.#observer.publish({ type, message, ...fields });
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
