/** Calls to other nodes. The requests of one event-loop iteration share a transport call, but fail individually. */
import { ByteReader, ByteWriter, isSynodError, type NodeId, SynodError } from '@synod/core';
import { describeThrown } from '@synod/core/internal';
import type { WebSocketTransport } from '@synod/transport-ws';

/** The part of a transport that the server uses to reach the leader. */
export type PeerCalls = Pick<WebSocketTransport, 'call' | 'handle'>;

interface Batch {
  readonly peer: NodeId;
  readonly requests: ByteWriter;
  readonly callers: { resolve(answer: number): void; reject(error: unknown): void }[];
}

/** Limits that keep a batch and its answers within one frame. A larger request is sent alone. */
const batchBytesMax = 256 * 1024;
const batchRequestsMax = 1024;

/**
 * The client side and the server side of one RPC method. A request is a byte array, and its answer is a non-negative
 * integer.
 */
export class BatchedCalls {
  readonly #send: (peer: NodeId, payload: Uint8Array) => Promise<Uint8Array>;
  #batch: Batch | undefined;
  /** Stops handling calls from other nodes. */
  readonly close: () => void;

  constructor(
    transport: PeerCalls,
    method: string,
    timeoutMs: number,
    handle: (request: Uint8Array) => Promise<number>,
  ) {
    this.#send = (peer, payload) => transport.call(peer, method, payload, { timeoutMs });
    this.close = transport.handle(method, async ({ payload }) => {
      const requests: Uint8Array[] = [];
      for (const reader = new ByteReader(payload); reader.remaining > 0; ) requests.push(reader.bytes());
      const writer = new ByteWriter();
      for (const outcome of await Promise.allSettled(requests.map(handle))) {
        writer.boolean(outcome.status === 'fulfilled');
        if (outcome.status === 'fulfilled') writer.varint(outcome.value);
        else writeError(writer, outcome.reason);
      }
      return writer.view();
    });
  }

  /** Calls the method on a peer. The `effect` of an error says whether the request may have been executed. */
  call(peer: NodeId, request: Uint8Array): Promise<number> {
    const { requests, callers } = this.#batchFor(peer, request.length);
    requests.bytes(request);
    return new Promise((resolve, reject) => callers.push({ resolve, reject }));
  }

  #batchFor(peer: NodeId, bytes: number): Batch {
    const open = this.#batch;
    if (
      open?.peer === peer &&
      open.requests.length + bytes <= batchBytesMax &&
      open.callers.length < batchRequestsMax
    )
      return open;
    const batch = { peer, requests: new ByteWriter(1024), callers: [] };
    this.#batch = batch;
    setImmediate(() => void this.#flush(batch));
    return batch;
  }

  async #flush(batch: Batch): Promise<void> {
    if (this.#batch === batch) this.#batch = undefined;
    let answers: ByteReader | undefined;
    try {
      answers = new ByteReader(await this.#send(batch.peer, batch.requests.view()));
      for (const { resolve, reject } of batch.callers) {
        if (answers.boolean()) resolve(answers.varint());
        else reject(readError(answers));
      }
    } catch (cause) {
      const error = answers === undefined ? cause : unknownOutcome(cause);
      for (const { reject } of batch.callers) reject(error);
    }
  }
}

function writeError(writer: ByteWriter, thrown: unknown): void {
  const { code, message, effect } = isSynodError(thrown) ? thrown : unknownOutcome(thrown);
  // A stopped or diverged node answers `NOT_LEADER`, so that the caller retries with the next leader.
  writer.string(['CLOSED', 'REPLICA_FAILED', 'STATE_DIVERGED'].includes(code) ? 'NOT_LEADER' : code);
  writer.string(message);
  writer.boolean(effect === 'none');
}

function readError(reader: ByteReader): SynodError {
  return new SynodError({
    code: reader.string(),
    message: reader.string(),
    effect: reader.boolean() ? 'none' : 'unknown',
  });
}

function unknownOutcome(cause: unknown): SynodError {
  return new SynodError({
    code: 'OUTCOME_UNKNOWN',
    message: describeThrown(cause),
    effect: 'unknown',
    cause,
  });
}
