/** Limits the bytes that all connections of a server hold together. */
import { definiteFailure } from '../../calls/exchange-error.js';
import type { Failure } from '../../calls/exchange-items.js';

/** A connection, as the budget sees it. */
export interface BufferHolder {
  /** The bytes that it holds now; 0 once it has ended. */
  readonly heldBytes: number;
  /** Its share of the budget's total. Only the budget changes it. */
  countedBytes: number;
  end(reason: string): void;
}

/** What the server sends may take this share of the limit. The rest is for what the clients send. */
const sentShare = 3 / 4;
/** Smaller payloads are always queued, so that calls can still be answered and refused. */
const smallBytes = 4096;

const exhausted = definiteFailure('LANE_FULL', 'the server has reached bufferedBytesMax: retry later');
const tooLarge = definiteFailure(
  'TOO_LARGE',
  "the value could never fit into the server's bufferedBytesMax: split it, or raise that limit",
);

/** Refuses what the server would send beyond the limit, and cuts the largest holders if the clients exceed it. */
export class BufferBudget {
  readonly #holders: ReadonlySet<BufferHolder>;
  readonly #bytesMax: number;
  #bytes = 0;
  #isEnforcing = false;

  /** @param holders - All connections. The set is read only when the limit is exceeded. */
  constructor(holders: ReadonlySet<BufferHolder>, bytesMax: number) {
    this.#holders = holders;
    this.#bytesMax = bytesMax;
  }

  /** Notes what a connection holds. Call it whenever that may have grown, and when the connection has ended. */
  update(holder: BufferHolder): void {
    this.#count(holder);
    if (this.#bytes <= this.#bytesMax || this.#isEnforcing) return;
    this.#isEnforcing = true;
    // Later, so that no connection ends in the middle of sending an item.
    queueMicrotask(() => this.#enforce());
  }

  /** Counts bytes that a connection is about to queue. Refuses them if it would then hold more than is free. */
  reserve(holder: BufferHolder, bytes: number): Failure | undefined {
    if (bytes <= smallBytes) return undefined;
    const sentBytesMax = this.#bytesMax * sentShare;
    this.#count(holder);
    if (holder.countedBytes + bytes > sentBytesMax - this.#bytes)
      return bytes > sentBytesMax ? tooLarge : exhausted;
    holder.countedBytes += bytes;
    this.#bytes += bytes;
    return undefined;
  }

  #count(holder: BufferHolder): void {
    const bytes = holder.heldBytes;
    this.#bytes += bytes - holder.countedBytes;
    holder.countedBytes = bytes;
  }

  #enforce(): void {
    for (;;) {
      let largest: BufferHolder | undefined;
      // Connections do not report everything that they release, so all are counted again.
      for (const holder of this.#holders) {
        this.#count(holder);
        if (holder.countedBytes > (largest?.countedBytes ?? 0)) largest = holder;
      }
      if (this.#bytes <= this.#bytesMax || largest === undefined) break;
      largest.end(`the clients hold more than bufferedBytesMax, and this one holds the most`);
    }
    this.#isEnforcing = false;
  }
}
