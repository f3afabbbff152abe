/**
 * Sends requests from any node to the leader, over the transport that the consensus engine uses. Requests can be lost
 * or arrive twice, but sessions ensure that each command is executed once. If a request contains calls, the leader
 * responds only when it refuses the request. On success, the sender sees the results when it applies the commands.
 * {@link RequestChannel.ask} is for the few messages that need an answer, such as membership changes.
 */
import {
  ByteReader,
  ByteWriter,
  type Clock,
  DecodeError,
  type Effect,
  type GroupId,
  groupIdMax,
  type Incarnation,
  isSynodError,
  type Lane,
  type NodeId,
  SynodError,
  type Transport,
  type TransportHandler,
} from '@synod/core';
import { describeThrown } from '@synod/core/internal';
import { decode, encode } from '../state/codec.js';

/** Group number of the requests. No consensus group uses it. */
const requestGroup = groupIdMax - 1;

const types = { request: 0, refusal: 1, question: 2, answer: 3, failure: 4 } as const;

/** Receives the requests and refusals of other nodes. */
export interface RequestHandler {
  /** Another node sent a request, because it considers this node the leader. The number identifies the attempt. */
  requested(from: NodeId, attempt: number, request: Uint8Array): void;
  /** Another node refused a request from this node. */
  refused(attempt: number, error: SynodError): void;
}

interface OpenQuestion {
  readonly resolve: (answer: unknown) => void;
  readonly reject: (error: SynodError) => void;
  /** Stops the timer. */
  readonly cancel: () => void;
}

/** A transport that also carries requests. */
export class RequestChannel implements Transport {
  readonly local: NodeId;
  readonly payloadBytesMax: number;
  readonly clusterId?: string;
  readonly #transport: Transport;
  readonly #cluster: string;
  readonly #clock: Clock;
  #handler: RequestHandler | undefined;
  #answer: ((question: unknown) => Promise<unknown>) | undefined;
  readonly #questions = new Map<number, OpenQuestion>();
  /**
   * Id of the last question sent by `ask`. It starts at a random value, so that a late answer to a question from before
   * a restart is ignored.
   */
  #lastRequestId = Math.floor(Math.random() * 2 ** 40);
  /**
   * Random offset for attempt numbers, so that a late refusal of a request from before a restart is not matched to a
   * request of this process.
   */
  readonly #attemptOffset = this.#lastRequestId;

  /**
   * @param transport - The underlying transport.
   * @param cluster - Text that is the same on all nodes of the cluster. Requests of other clusters are ignored.
   * @param clock - Clock for the time limits of questions.
   */
  constructor(transport: Transport, cluster: string, clock: Clock) {
    this.#transport = transport;
    this.#cluster = cluster;
    this.#clock = clock;
    this.local = transport.local;
    this.payloadBytesMax = transport.payloadBytesMax;
    if (transport.clusterId !== undefined) this.clusterId = transport.clusterId;
  }

  /** Sets the receiver. Requests that arrive before this call are ignored, so their senders repeat them. */
  onRequest(handler: RequestHandler): void {
    this.#handler = handler;
  }

  /** Sets the function that answers the questions of other nodes. */
  onQuestion(answer: (question: unknown) => Promise<unknown>): void {
    this.#answer = answer;
  }

  start(handler: TransportHandler, incarnation: Incarnation): Promise<void> {
    return this.#transport.start(
      {
        admit: (hello) => handler.admit(hello),
        onPeerUp: (peer) => handler.onPeerUp(peer),
        onPeerDown: (peer, reason) => handler.onPeerDown(peer, reason),
        onRefused: (peer, refusal) => handler.onRefused(peer, refusal),
        onPayload: (from, group, payload) => {
          if (group === requestGroup) this.#receive(from, payload);
          else handler.onPayload(from, group, payload);
        },
      },
      incarnation,
    );
  }

  send(to: NodeId, group: GroupId, payload: Uint8Array, lane?: Lane): boolean {
    return this.#transport.send(to, group, payload, lane);
  }

  connected(): readonly NodeId[] {
    return this.#transport.connected();
  }

  close(): Promise<void> {
    return this.#transport.close();
  }

  /**
   * Sends a request.
   *
   * @returns Whether it was sent; it can still be lost.
   */
  request(to: NodeId, attempt: number, request: Uint8Array): boolean {
    const writer = this.#begin(types.request, this.#attemptOffset + attempt, request.length + 64);
    writer.raw(request);
    return this.#transport.send(to, requestGroup, writer.view());
  }

  /** Tells a node that its request was refused. */
  refuse(to: NodeId, attempt: number, error: SynodError): void {
    this.#sendError(to, types.refusal, attempt, error);
  }

  /**
   * Asks another node.
   *
   * @param question - Plain data.
   * @param timeoutMs - Time limit.
   * @returns Its answer.
   * @throws SynodError when the node could not be reached, did not answer in time, or failed.
   */
  ask(to: NodeId, question: unknown, timeoutMs: number): Promise<unknown> {
    const number = ++this.#lastRequestId;
    return new Promise((resolve, reject) => {
      const fail = (message: string, effect: Effect) => {
        this.#questions.delete(number);
        reject(new SynodError({ code: 'NO_ANSWER', message, effect, retryable: true }));
      };
      if (!this.#sendData(to, types.question, number, question))
        return fail(`${to} is not connected`, 'none');
      const late = () => fail(`${to} did not answer within ${timeoutMs} ms`, 'unknown');
      this.#questions.set(number, { resolve, reject, cancel: this.#clock.after(timeoutMs, late) });
    });
  }

  #sendData(to: NodeId, type: number, number: number, data: unknown): boolean {
    const writer = this.#begin(type, number, 256);
    writer.raw(encode(data));
    return this.#transport.send(to, requestGroup, writer.view());
  }

  #sendError(to: NodeId, type: number, number: number, error: SynodError): void {
    const { code, message, effect, retryable } = error;
    const writer = this.#begin(type, number, 256);
    writer.string(code);
    writer.string(message);
    writer.boolean(effect === 'unknown');
    writer.boolean(retryable);
    this.#transport.send(to, requestGroup, writer.view());
  }

  #begin(type: number, attempt: number, capacity: number): ByteWriter {
    const writer = new ByteWriter(capacity);
    writer.string(this.#cluster);
    writer.u8(type);
    writer.varint(attempt);
    return writer;
  }

  #receive(from: NodeId, payload: Uint8Array): void {
    try {
      const reader = new ByteReader(payload);
      if (reader.string() !== this.#cluster) return;
      const type = reader.u8();
      const number = reader.varint();
      if (type === types.request) this.#handler?.requested(from, number, reader.raw(reader.remaining));
      else if (type === types.refusal)
        this.#handler?.refused(number - this.#attemptOffset, readError(reader));
      else if (type === types.question) this.#reply(from, number, decode(payload, reader.position));
      else this.#settle(type, number, payload, reader);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
    }
  }

  #reply(to: NodeId, number: number, question: unknown): void {
    this.#answer?.(question).then(
      (answer) => void this.#sendData(to, types.answer, number, answer),
      (error: unknown) => {
        const message = describeThrown(error);
        const failure = isSynodError(error) ? error : new SynodError({ code: 'FAILED', message });
        this.#sendError(to, types.failure, number, failure);
      },
    );
  }

  #settle(type: number, number: number, payload: Uint8Array, reader: ByteReader): void {
    const question = this.#questions.get(number);
    if (question === undefined) return;
    if (type === types.answer) question.resolve(decode(payload, reader.position));
    else question.reject(readError(reader));
    question.cancel();
    this.#questions.delete(number);
  }
}

function readError(reader: ByteReader): SynodError {
  const [code, message] = [reader.string(), reader.string()];
  const effect: Effect = reader.boolean() ? 'unknown' : 'none';
  return new SynodError({ code, message, effect, retryable: reader.boolean() });
}
