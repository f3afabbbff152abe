/**
 * Helpers for the transport conformance suite: its types, a node that records callbacks, and functions that wait for
 * events.
 */
import type {
  HelloRefusal,
  Incarnation,
  Lane,
  NodeId,
  PeerHello,
  Transport,
  TransportHandler,
} from '@synod/core';
import { compareBytes } from '@synod/core';
import { assert } from '../stepped/contract-check.js';

/** A cluster of nodes that know each other. Each test case has its own isolated cluster. */
export interface TransportClusterUnderTest {
  /**
   * Creates and starts the transport of one node. All nodes of the cluster must find each other, including nodes that
   * start later or restart.
   */
  startNode(id: NodeId, handler: TransportHandler, incarnation: Incarnation): Promise<Transport>;
}

/** The transport under test. */
export interface TransportUnderTest {
  /** Creates an empty cluster. */
  openCluster(): TransportClusterUnderTest;
  /** Waits a moment, so that pending I/O can progress: one millisecond on a real network, a microtask in memory. */
  pause(): Promise<void>;
}

/** Number of calls of `pause` after which an expected event counts as missing. */
const pausesMax = 5000;
/** Number of calls of `pause` during which an unwanted event must not happen. */
const quietPauses = 50;

/** A payload that a node received. */
export interface ReceivedPayload {
  readonly from: NodeId;
  readonly bytes: Uint8Array;
}

/** A handler that records all callbacks and checks that each one is allowed by the contract. */
export class RecordingNode implements TransportHandler {
  readonly id: NodeId;
  /** All callbacks, in order: `up b`, `down b`, `hello b`, `refused by b: CODE`, `payload of b`. */
  readonly recorded: string[] = [];
  readonly hellos: PeerHello[] = [];
  readonly refusals: { readonly peer: NodeId; readonly refusal: HelloRefusal }[] = [];
  readonly payloads: ReceivedPayload[] = [];
  /** Decides whether to admit a peer. */
  decide: (hello: PeerHello) => Promise<HelloRefusal | undefined> = () => Promise.resolve(undefined);
  /** Called with each payload. */
  onArrival: (payload: ReceivedPayload) => void = () => {};
  /** Whether each callback throws after recording the call. */
  fails = false;
  /** Whether the node is currently inside a call of `send`. */
  sending = false;
  /** Whether the node was closed: no callback may follow. */
  closed = false;
  /**
   * First assertion that failed inside a callback. Kept here, because the transport catches exceptions of callbacks.
   */
  violation: string | undefined;
  readonly #up = new Set<NodeId>();
  readonly #asked = new Set<NodeId>();
  #transport: Transport | undefined;

  constructor(id: NodeId) {
    this.id = id;
  }

  get transport(): Transport {
    assert(this.#transport !== undefined, `${this.id} was started`);
    return this.#transport;
  }

  set transport(transport: Transport) {
    this.#transport = transport;
  }

  send(to: NodeId, payload: Uint8Array, lane?: Lane): boolean {
    this.sending = true;
    const taken = this.transport.send(to, payload, lane);
    this.sending = false;
    return taken;
  }

  async close(): Promise<void> {
    await this.transport.close();
    this.closed = true;
  }

  async admit(hello: PeerHello): Promise<HelloRefusal | undefined> {
    this.#note(`hello ${hello.id}`);
    this.#expect(!this.#asked.has(hello.id), `calls of admit() on ${this.id} for ${hello.id} do not overlap`);
    this.#asked.add(hello.id);
    this.hellos.push(hello);
    try {
      return await this.decide(hello);
    } finally {
      this.#asked.delete(hello.id);
    }
  }

  onPeerUp(peer: NodeId): void {
    this.#note(`up ${peer}`);
    this.#expect(!this.#up.has(peer), `onPeerUp() on ${this.id} is called once for ${peer}`);
    this.#expect(
      this.hellos.some(({ id }) => id === peer),
      `admit() on ${this.id} is called before ${peer} is up`,
    );
    this.#up.add(peer);
    this.#throwIfRequested();
  }

  onPeerDown(peer: NodeId, reason: string): void {
    this.#note(`down ${peer}`);
    this.#expect(this.#up.delete(peer), `onPeerDown() on ${this.id} is called only if ${peer} was up`);
    this.#expect(reason.length > 0, `onPeerDown() on ${this.id} is told why ${peer} is down`);
    this.#throwIfRequested();
  }

  onRefused(peer: NodeId, refusal: HelloRefusal): void {
    this.#note(`refused by ${peer}: ${refusal.code}`);
    this.refusals.push({ peer, refusal });
    this.#throwIfRequested();
  }

  onPayload(from: NodeId, payload: Uint8Array): void {
    this.#note(`payload of ${from}`);
    this.#expect(this.#up.has(from), `${this.id} gets payloads from ${from} only while it is connected`);
    const recorded = { from, bytes: new Uint8Array(payload) };
    this.payloads.push(recorded);
    this.onArrival(recorded);
    this.#throwIfRequested();
  }

  #throwIfRequested(): void {
    if (this.fails) throw new Error(`a callback of ${this.id} throws, as the test requested`);
  }

  #note(what: string): void {
    this.#expect(!this.sending, `no callback on ${this.id} is called from within send(): ${what}`);
    this.#expect(!this.closed, `no callback on ${this.id} is called after close(): ${what}`);
    this.recorded.push(what);
  }

  #expect(condition: boolean, message: string): void {
    if (!condition) this.violation ??= message;
  }
}

/** One running test case. */
export class TransportTrial {
  readonly #underTest: TransportUnderTest;
  readonly #cluster: TransportClusterUnderTest;
  readonly #nodes: RecordingNode[] = [];

  constructor(underTest: TransportUnderTest) {
    this.#underTest = underTest;
    this.#cluster = underTest.openCluster();
  }

  /** Starts a node. */
  async start(
    id: NodeId,
    behaviour: Partial<Pick<RecordingNode, 'decide' | 'fails'>> = {},
  ): Promise<RecordingNode> {
    const node = Object.assign(new RecordingNode(id), behaviour);
    this.#nodes.push(node);
    node.transport = await this.#cluster.startNode(id, node, incarnationOf(id));
    return node;
  }

  /** Starts two nodes and waits until they are connected. */
  async startPair(): Promise<readonly [RecordingNode, RecordingNode]> {
    const a = await this.start('a');
    const b = await this.start('b');
    await this.untilConnected(a, b);
    return [a, b];
  }

  /** Waits until two nodes are connected to each other. */
  untilConnected(left: RecordingNode, right: RecordingNode): Promise<void> {
    return this.until(
      () => left.transport.connected().includes(right.id) && right.transport.connected().includes(left.id),
      `${left.id} and ${right.id} connect to each other`,
    );
  }

  /** Waits until a condition holds; fails the case if it takes too long. */
  async until(condition: () => boolean, what: string): Promise<void> {
    for (let pauses = 0; !condition(); pauses++) {
      assert(pauses < pausesMax, what);
      this.#check();
      await this.#underTest.pause();
    }
    this.#check();
  }

  /** Waits for a while, so that the test can then check that an unwanted event did not happen. */
  async quiet(): Promise<void> {
    for (let pauses = 0; pauses < quietPauses; pauses++) await this.#underTest.pause();
    this.#check();
  }

  /** Sends a payload repeatedly until it arrives unchanged, because a transport may lose payloads. */
  async deliver(from: RecordingNode, to: RecordingNode, payload: Uint8Array, lane?: Lane): Promise<void> {
    let compared = to.payloads.length;
    let found: ReceivedPayload | undefined;
    const arrived = () => {
      found ??= to.payloads.slice(compared).find((each) => compareBytes(each.bytes, payload) === 0);
      compared = to.payloads.length;
      return found;
    };
    for (let tries = 0; arrived() === undefined; tries++) {
      assert(tries < 20, `${to.id} eventually receives, unchanged, a payload that ${from.id} keeps sending`);
      from.send(to.id, payload, lane);
      for (let pauses = 0; pauses < pausesMax / 20 && arrived() === undefined; pauses++) {
        this.#check();
        await this.#underTest.pause();
      }
    }
    assert(arrived()?.from === from.id, `the payload arrives from its sender, ${from.id}`);
  }

  /** Closes all nodes and checks that no callback violated the contract. */
  async end(): Promise<void> {
    for (const node of this.#nodes) if (!node.closed) await node.close();
    await this.quiet();
  }

  #check(): void {
    for (const { violation } of this.#nodes) assert(violation === undefined, violation ?? '');
  }
}

/** Returns an incarnation (the unique id of a node's storage) derived from a node id. */
export function incarnationOf(id: NodeId): string {
  const digits = Array.from(id, (character) => character.charCodeAt(0).toString(16)).join('');
  return digits.padEnd(32, '0').slice(0, 32);
}
