/** Pings one peer to measure round trip, loss and clock offset, and records why the link fails. */

import { readFile } from 'node:fs/promises';
import * as net from 'node:net';
import * as tls from 'node:tls';
import { isSynodError, type NodeId, type PeerAddress } from '@synod/core';
import type { ClusterNode, NodeEvent, PeerCalls } from '@synod/node';
import type { PeerStats } from '@synod/transport-ws';
import type { PeerSignals, PortProbe } from '../documents/explain-documents.js';
import type { Occurrences } from './occurrences.js';
import { limits, median } from './quantities.js';

const pingsKept = 10;
const pingLateMs = 1_000;
const pingTimeoutMs = 3_000;
/** Time without an answer after which the peer's port is probed, in milliseconds. */
const probeAfterMs = 1_500;
const probeTimeoutMs = 1_500;
/** Number of probe source ports to keep. Several are kept, because the peer may not see every half-open connection. */
const sourcePortsKept = 4;
/** Size of a probe that needs full packets, and the time for which its loss is remembered. */
const largeProbe = { bytes: 3_000, keptMs: 30_000 };
const readingsKept = 5;
const reportBytesMax = 400;

/** Answers the pings of peers with this node's wall-clock time and client URL. `linkTo` returns the monitor of a peer. */
export function answerPings(
  node: ClusterNode<unknown>,
  linkTo: (peer: NodeId) => LinkMonitor | undefined,
): void {
  node.peers.handle('ping', (greeting, from) => {
    linkTo(from)?.pinged(Buffer.from(greeting.subarray(0, reportBytesMax)).toString());
    return Buffer.from(`${Date.now()} ${node.urlsOf(node.id).client ?? ''}`);
  });
}

/** The measurements of one link. */
export class LinkMonitor {
  /** The peer's URL for clients and operators, as it has reported it. */
  clientUrl: string | undefined;
  readonly #peer: PeerAddress;
  readonly #history: Occurrences;
  #isConnected: boolean;
  /** What the peer's last ping said: a text that differs for each of its starts, and its problem. */
  #greeting: { readonly start: string; readonly report: string } | undefined;
  /** Recent readings of the connection, a second apart. */
  #readings: { readonly atMs: number; readonly stats: PeerStats }[] = [];
  #bestRoundTripMs: number | undefined;
  #lostLargeAtMs = Number.NEGATIVE_INFINITY;
  #answeredAtMs = performance.now();
  #pingedAtMs: number | undefined;
  /** Recent round-trip times. An unanswered ping is recorded as `Infinity`. */
  #roundTripsMs: number[] = [];
  #clockOffsetMs: number | undefined;
  #failure: string | undefined;
  #refusal: { by: 'us' | 'peer'; code: string; reason: string } | undefined;
  #refusedAtMs = Number.NEGATIVE_INFINITY;
  #probe: PortProbe | undefined;
  #isProbing = false;

  constructor(peer: PeerAddress, isConnected: boolean, history: Occurrences) {
    this.#history = history;
    this.#peer = peer;
    this.#isConnected = isConnected;
  }

  /** Records an event about this peer. A transport in memory has no events of its own, so those of the host count too. */
  observe(event: NodeEvent['event']): void {
    if (event.type === 'up' || event.type === 'peerUp') {
      this.#isConnected = true;
      this.#failure = this.#refusal = undefined;
      this.#answered();
    } else if (event.type === 'down' || event.type === 'peerDown' || event.type === 'retrying') {
      this.#isConnected = false;
      this.#failure = event.reason;
      this.#roundTripsMs = [];
      this.#readings = [];
      this.#clockOffsetMs = undefined;
      if (event.type === 'peerDown') this.#lost(event.reason);
    } else if (event.type === 'refused' && !this.#isConnected) {
      this.#refusal = { by: event.by, ...event.refusal };
      this.#refusedAtMs = performance.now();
      this.#probe = undefined;
    }
  }

  /** Records a ping from the peer, with the text from its {@link LinkMonitor.ping}. */
  pinged(greeting: string): void {
    this.#pingedAtMs = performance.now();
    const [start = '', ...words] = greeting.split(/[\p{Cc} ]+/u);
    const before = this.#greeting;
    if (before !== undefined && before.start !== start)
      this.#history.add('restarted', () => before.report, this.#peer.id);
    this.#greeting = { start, report: words.join(' ') };
  }

  /** Records the counters of the connection. */
  read(stats: PeerStats | undefined): void {
    if (stats?.connected && this.#readings.push({ atMs: performance.now(), stats }) > readingsKept)
      this.#readings.shift();
  }

  /** Records that this process was paused, so that this time does not count as silence of the peer. */
  resumed(): void {
    if (this.#isConnected) this.#answered();
  }

  /**
   * Pings the peer, and returns the round trip in milliseconds; `undefined` if the peer does not answer.
   *
   * @param greeting - A word that differs for each start of this node, and then its current problem, if any. So the
   * peer can tell when this node has restarted, and why it may have ended.
   */
  async ping(peers: PeerCalls, greeting: string): Promise<number | undefined> {
    if (!this.#isConnected) return undefined;
    const startMs = performance.now();
    const roundTripsMs = this.#roundTripsMs;
    const answer = await peers.call(this.#peer.id, 'ping', Buffer.from(greeting), pingTimeoutMs).then(
      (bytes) => Buffer.from(bytes).toString().split(' '),
      // A peer without an observer has no method `ping`. Its error still counts as an answer, but has no clock reading.
      (error: unknown) => (isSynodError(error) && error.code === 'NO_SUCH_METHOD' ? [] : undefined),
    );
    const roundTripMs = answer === undefined ? Number.POSITIVE_INFINITY : performance.now() - startMs;
    if (roundTripsMs.push(roundTripMs) > pingsKept) roundTripsMs.shift();
    if (answer === undefined) return undefined;
    if (roundTripsMs.length === pingsKept)
      this.#bestRoundTripMs = Math.min(
        this.#bestRoundTripMs ?? roundTripMs,
        median(roundTripsMs) ?? roundTripMs,
      );
    const [peerTimeMs, clientUrl] = answer;
    this.clientUrl = clientUrl || undefined;
    this.#answered();
    // The peer read its clock during the round trip, so only a reading outside that interval proves an offset.
    const aheadMs = Number(peerTimeMs) - Date.now();
    if (Number.isFinite(aheadMs))
      this.#clockOffsetMs = Math.round(Math.max(aheadMs, Math.min(0, aheadMs + roundTripMs)));
    return roundTripMs;
  }

  /** Probes the peer's port if the peer is silent, unless a refused handshake already explains the silence. */
  async probe(): Promise<void> {
    const lastSignMs = (): number => Math.max(this.#answeredAtMs, this.#refusedAtMs + limits.silentMs);
    const startMs = performance.now();
    if (this.#isProbing || this.#peer.address === '' || startMs - lastSignMs() < probeAfterMs) return;
    this.#isProbing = true;
    const { address } = this.#peer;
    const probe = await probePort(address, probeTimeoutMs);
    const sourcePorts = probe.sourcePorts?.concat(this.#probe?.sourcePorts ?? []).slice(0, sourcePortsKept);
    if (lastSignMs() < startMs) this.#probe = { ...probe, sourcePorts };
    if (
      probe.result === 'responds' &&
      (await probePort(address, probeTimeoutMs, largeProbe.bytes)).result === 'silent'
    )
      this.#lostLargeAtMs = performance.now();
    this.#isProbing = false;
  }

  /** Returns the measurements. */
  document(): PeerSignals {
    const ageOf = (atMs: number): number => Math.round(performance.now() - atMs);
    return {
      peer: this.#peer.id,
      address: this.#peer.address,
      connected: this.#isConnected,
      silentMs: ageOf(this.#answeredAtMs),
      pingAgeMs: this.#pingedAtMs && ageOf(this.#pingedAtMs),
      roundTripMs: median(this.#roundTripsMs.filter(Number.isFinite)),
      bestRoundTripMs: this.#bestRoundTripMs,
      slowPings: this.#roundTripsMs.filter((ms) => ms > limits.roundTripMs).length / pingsKept,
      ...this.#flow(),
      dropsLargePackets: ageOf(this.#lostLargeAtMs) < largeProbe.keptMs,
      lastReport: this.#greeting?.report || undefined,
      loss: this.#roundTripsMs.filter((ms) => ms > pingLateMs).length / pingsKept,
      clockOffsetMs: this.#clockOffsetMs,
      failure: this.#failure,
      refusal: this.#refusal && { ageMs: ageOf(this.#refusedAtMs), ...this.#refusal },
      probe: this.#probe,
    };
  }

  #lost(reason: string): void {
    this.#history.add('disconnected', () => reason, this.#peer.id);
    // WebSocket's status 1001 means "going away". A node that has failed has said why before.
    if (
      /\(1001: \S+ (was closed|is shutting down)/.test(reason) &&
      this.#greeting?.report.startsWith('it failed') === false
    )
      this.#greeting = { ...this.#greeting, report: 'it was shut down in order' };
  }

  #flow(): Partial<PeerSignals> {
    const [first, recent, last] = [this.#readings[0], this.#readings.at(-3), this.#readings.at(-1)];
    if (first === undefined || recent === undefined || last === undefined) return {};
    const { socketBytesRead, socketBytes, queuedBytes } = last.stats;
    return {
      isReceiving: socketBytesRead > recent.stats.socketBytesRead,
      receivedBytesPerSecond: Math.round(
        (1000 * (socketBytesRead - first.stats.socketBytesRead)) / (last.atMs - first.atMs),
      ),
      queuedBytes: socketBytes + queuedBytes.protocol + queuedBytes.request + queuedBytes.snapshot,
    };
  }

  #answered(): void {
    this.#answeredAtMs = performance.now();
    this.#probe = undefined;
  }
}

/**
 * Connects to a port of a silent peer and waits for a response, to tell a stopped process from a paused one and from
 * lost packets. Sends no credentials, and never rejects.
 *
 * @param address - A URL, whose scheme selects the request. `ws`: an HTTP request. `wss`: a TLS handshake. `http` and
 * `https`: the probe only closes its side, because a client port would count a request without a token as a refusal.
 * @param timeoutMs - Time for the connection and the response together.
 * @param paddingBytes - Bytes to add to the HTTP request, to find out whether large packets are lost.
 */
export function probePort(address: string, timeoutMs: number, paddingBytes = 0): Promise<PortProbe> {
  const { protocol, hostname, port } = new URL(address);
  const isTls = protocol === 'wss:';
  const target = {
    host: hostname.replace(/^\[|\]$/g, ''),
    port: Number(port || (protocol.endsWith('s:') ? 443 : 80)),
  };
  // The certificate is not verified, because the probe must also be able to read an invalid certificate.
  const secure = isTls ? tls.connect({ ...target, rejectUnauthorized: false }) : undefined;
  const socket = (secure ?? net.connect(target)).unref();
  return new Promise((resolve) => {
    let isConnected = false;
    const end = (probe: PortProbe): void => {
      clearTimeout(timer);
      resolve(probe);
      socket.destroy();
    };
    const timer = setTimeout(
      () =>
        end(
          isConnected
            ? { result: 'silent' }
            : { result: 'unreachable', sourcePorts: [socket.localPort ?? 0] },
        ),
      timeoutMs,
    ).unref();
    socket.on('connect', () => {
      isConnected = true;
      if (protocol.startsWith('http')) socket.end();
      else if (!isTls)
        socket.write(`HEAD / HTTP/1.1\r\nhost: ${hostname}\r\npadding: ${'x'.repeat(paddingBytes)}\r\n\r\n`);
    });
    secure?.on('secureConnect', () =>
      end({
        result: 'responds',
        certificateExpiresAtMs: Date.parse(secure.getPeerCertificate().valid_to) || undefined,
      }),
    );
    for (const event of ['data', 'end']) socket.on(event, () => end({ result: 'responds' }));
    socket.on('error', ({ code }: NodeJS.ErrnoException) => {
      // A server that has too many connections can reset one before the event `connect`.
      if (isConnected || code === 'ECONNRESET') end({ result: 'responds', error: code });
      else end({ result: code === 'ECONNREFUSED' ? 'closed' : 'unreachable', error: code });
    });
  });
}

/**
 * Returns the source ports of the connections to a local port that are in the state `SYN_RECV`: the SYN arrived and the
 * SYN-ACK was sent, but the final ACK has not arrived (RFC 9293 §3.3.2). Empty on systems without `/proc/net/tcp`.
 */
export async function readHalfOpenPorts(localPort: number): Promise<readonly number[]> {
  const tables = await Promise.all(
    ['tcp', 'tcp6'].map((name) => readFile(`/proc/net/${name}`, 'latin1').catch(() => '')),
  );
  return [...tables.join('').matchAll(/:(\w{4}) \w+:(\w{4}) 03 /g)]
    .filter(([, local = '']) => Number.parseInt(local, 16) === localPort)
    .map(([, , remote = '']) => Number.parseInt(remote, 16));
}
