/** The service `Watch`: authorizes watches, and schedules the streams that have to catch up. */

import { type Call, type EtcdServices, status, type Wire } from '@synod/etcd-client/wire';
import { intervalOf } from '@synod/kv';
import { etcdError, toEtcdError } from '../errors.js';
import { inSlices } from '../slices.js';
import { type WatchContext, WatchStream } from '../watch/watch-stream.js';
import { BufferBudget } from '../wire/buffer-budget.js';
import type { Backend } from './backend.js';

/** Maximum number of watches on one node. */
const watchesMax = 500_000;
/** Limits on the total size of the watched keys, and of the responses queued for slow clients. Both use heap memory. */
const keyBytesMax = 128 * 2 ** 20;
const queuedBytesMax = 256 * 2 ** 20;
/**
 * The status codes that refuse a single watch instead of ending the stream. Each code maps to the name that etcd writes
 * in the cancel reason.
 */
const refusals: Readonly<Record<number, string>> = {
  [status.invalidArgument]: 'InvalidArgument',
  [status.permissionDenied]: 'PermissionDenied',
  [status.resourceExhausted]: 'ResourceExhausted',
  [status.unauthenticated]: 'Unauthenticated',
};

/** The watch streams of one node. */
export class WatchService {
  readonly #backend: Backend;
  readonly #context: WatchContext;
  readonly #streams = new Set<WatchStream>();
  readonly #scheduled = new Set<WatchStream>();
  #turn: NodeJS.Immediate | undefined;
  #progressMs: number;
  #watches = 0;
  #keyBytes = 0;

  readonly handlers: EtcdServices['Watch'] = {
    Watch: (sink, call) => {
      const stream = new WatchStream(this.#context, sink);
      this.#streams.add(stream);
      return {
        onMessage: async ({ createRequest, cancelRequest, progressRequest }) => {
          if (createRequest) await this.#create(stream, createRequest, call);
          else if (cancelRequest) stream.cancel(cancelRequest.watchId);
          else if (progressRequest) stream.requestProgress();
        },
        onDrain: () => stream.drain(),
        onClose: () => {
          void inSlices(stream.close());
          this.#streams.delete(stream);
          this.#scheduled.delete(stream);
        },
      };
    },
  };

  constructor(backend: Backend) {
    this.#backend = backend;
    this.#progressMs = backend.kv.node.platform.clock.now();
    this.#context = {
      machine: backend.machine,
      feed: backend.feed,
      queues: new BufferBudget(queuedBytesMax),
      fragmentBytes: backend.settings.requestBytesMax,
      header: (revision) => backend.header(revision),
      schedule: (stream) => {
        this.#scheduled.add(stream);
        this.#turn ??= setImmediate(() => void this.#catchUp());
      },
      count: (sign, { first, end = '' }) => {
        this.#watches += sign;
        this.#keyBytes += sign * (first.length + end.length);
      },
    };
  }

  /** Number of open watches. */
  get watches(): number {
    return this.#watches;
  }

  /** Sends progress notifications when they are due. */
  tick(nowMs: number): void {
    if (nowMs - this.#progressMs < this.#backend.settings.progressIntervalMs) return;
    this.#progressMs = nowMs;
    for (const stream of this.#streams) void inSlices(stream.notifyProgress());
  }

  async #create(stream: WatchStream, request: Wire<'WatchCreateRequest'>, call: Call): Promise<void> {
    const range = {
      key: request.key.length === 0 ? Uint8Array.of(0) : request.key,
      rangeEnd: request.rangeEnd,
    };
    try {
      await this.#backend.beforeRead(call, (rights) => rights.canRead(range), true);
      if (this.#watches >= watchesMax || this.#keyBytes >= keyBytesMax)
        throw etcdError('requestTooManyRequests');
      if (this.#streams.has(stream)) stream.create(intervalOf(range), request);
    } catch (error) {
      const { code, message } = toEtcdError(error);
      if (refusals[code] === undefined) throw error;
      stream.refuse(`rpc error: code = ${refusals[code]} desc = ${message}`);
    }
  }

  async #catchUp(): Promise<void> {
    const streams = [...this.#scheduled];
    this.#scheduled.clear();
    await inSlices(WatchStream.catchUp(this.#backend.machine, streams));
    this.#turn = this.#scheduled.size > 0 ? setImmediate(() => void this.#catchUp()) : undefined;
  }
}
