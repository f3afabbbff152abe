/** Test helpers: transports on free ports that record all callbacks and events. */
import { type HelloRefusal, type NodeId, type PeerHello, Random, type TransportHandler } from '@synod/core';
import {
  createWebSocketTransport,
  type TransportEvent,
  type WebSocketTransport,
  type WebSocketTransportOptions,
} from '../src/index.js';

export interface ReceivedPayload {
  readonly from: NodeId;
  readonly text: string;
  readonly length: number;
}

export type RecordedCall =
  | { readonly type: 'peerUp'; readonly peer: NodeId }
  | { readonly type: 'peerDown'; readonly peer: NodeId; readonly reason: string }
  | { readonly type: 'refusedByPeer'; readonly peer: NodeId; readonly refusal: HelloRefusal }
  | { readonly type: 'admit'; readonly hello: PeerHello }
  | { readonly type: 'event'; readonly event: TransportEvent };

/** Records all callbacks and events of a transport. Tests can wait for a condition on them. */
export class CallRecorder implements TransportHandler {
  readonly calls: RecordedCall[] = [];
  readonly payloads: ReceivedPayload[] = [];
  /** Called with each payload before it is recorded. */
  beforePayload: ((payload: Uint8Array) => void) | undefined;
  /** Decides on admissions. */
  decision: (hello: PeerHello) => Promise<HelloRefusal | undefined> = () => Promise.resolve(undefined);
  #wake: (() => void)[] = [];

  admit(hello: PeerHello): Promise<HelloRefusal | undefined> {
    this.#record({ type: 'admit', hello });
    return this.decision(hello);
  }

  onPeerUp(peer: NodeId): void {
    this.#record({ type: 'peerUp', peer });
  }

  onPeerDown(peer: NodeId, reason: string): void {
    this.#record({ type: 'peerDown', peer, reason });
  }

  onRefused(peer: NodeId, refusal: HelloRefusal): void {
    this.#record({ type: 'refusedByPeer', peer, refusal });
  }

  onPayload(from: NodeId, payload: Uint8Array): void {
    this.beforePayload?.(payload);
    const text = payload.length <= 64 ? Buffer.from(payload).toString() : '';
    this.payloads.push({ from, text, length: payload.length });
    this.#wakeAll();
  }

  readonly onEvent = (event: TransportEvent): void => this.#record({ type: 'event', event });

  /** Returns the recorded calls of one type. */
  all<Type extends RecordedCall['type']>(type: Type): Extract<RecordedCall, { type: Type }>[] {
    return this.calls.filter((one): one is Extract<RecordedCall, { type: Type }> => one.type === type);
  }

  /** Returns the events of one type. */
  events<Type extends TransportEvent['type']>(type: Type): Extract<TransportEvent, { type: Type }>[] {
    return this.all('event')
      .map(({ event }) => event)
      .filter((event): event is Extract<TransportEvent, { type: Type }> => event.type === type);
  }

  /** Resolves once the condition holds. It is checked after each callback. */
  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await new Promise<void>((resolve) => this.#wake.push(resolve));
  }

  #record(call: RecordedCall): void {
    this.calls.push(call);
    this.#wakeAll();
  }

  #wakeAll(): void {
    const waiting = this.#wake;
    this.#wake = [];
    for (const wake of waiting) wake();
  }
}

export interface TestNode {
  readonly transport: WebSocketTransport;
  readonly recorder: CallRecorder;
}

const opened: WebSocketTransport[] = [];

/** Starts a transport on a free port, by default without peers. */
export async function startNode(
  id: NodeId,
  options: Partial<WebSocketTransportOptions> = {},
  handler?: TransportHandler,
): Promise<TestNode> {
  const recorder = new CallRecorder();
  const transport = createWebSocketTransport({
    cluster: 'test',
    id,
    listen: { port: 0 },
    peers: {},
    random: new Random(`transport ${id}`),
    reconnect: { baseMs: 5, delayMsMax: 50 },
    onEvent: recorder.onEvent,
    ...options,
  });
  opened.push(transport);
  await transport.start(handler ?? recorder, incarnationOf(id));
  return { transport, recorder };
}

/** Starts two transports and connects them; `a` opens the connection. */
export async function startPair(
  optionsA: Partial<WebSocketTransportOptions> = {},
  optionsB: Partial<WebSocketTransportOptions> = optionsA,
): Promise<{ readonly a: TestNode; readonly b: TestNode }> {
  const b = await startNode('b', { peers: { a: 'ws://127.0.0.1:1' }, ...optionsB });
  const a = await startNode('a', { peers: { b: urlOf(b) }, ...optionsA });
  await Promise.all([untilUp(a, 'b'), untilUp(b, 'a')]);
  return { a, b };
}

export function untilUp({ transport, recorder }: TestNode, peer: NodeId): Promise<void> {
  return recorder.until(() => transport.connected().includes(peer));
}

export function untilDown({ transport, recorder }: TestNode, peer: NodeId): Promise<void> {
  return recorder.until(() => !transport.connected().includes(peer));
}

/** Closes every transport that a test opened. */
export async function closeNodes(): Promise<void> {
  await Promise.all(opened.splice(0).map((transport) => transport.close({ drainMs: 0 })));
}

export function urlOf(node: TestNode): string {
  return node.transport.address?.url ?? 'ws://127.0.0.1:1';
}

export function portOf(node: TestNode): number {
  return node.transport.address?.port ?? 1;
}

/** Returns an incarnation that is derived from the id. */
export function incarnationOf(id: string): string {
  return Buffer.from(id).toString('hex').padEnd(32, '0').slice(0, 32);
}

export function bytesOf(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text));
}

/** Resolves in the next turn of the event loop. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** Returns the error that a promise rejects with. */
export async function failureOf(promise: Promise<unknown>): Promise<unknown> {
  return await promise.then(
    () => 'the promise was fulfilled',
    (error: unknown) => error,
  );
}
