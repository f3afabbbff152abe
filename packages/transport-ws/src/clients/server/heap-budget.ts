/** Limits the heap that the decoded values and the open calls of all clients take. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { HeapAccounts, HeapCharge } from '../../calls/exchange-link.js';

/** Streams and larger values leave this share of the budget to small calls. */
const reservedShare = 1 / 4;
/** Charges that wait are tried again this often. Waking them at each release would take quadratic time. */
const retryMs = 10;

/**
 * Grants an id at most as much as stays free, so that one id gets at most half of the budget (Choudhury and Hahne,
 * "Dynamic queue length thresholds", 1998). Charges outlast their connection, because handlers do.
 */
export class HeapBudget implements HeapAccounts {
  readonly #bytesMax: number;
  readonly #byId = new Map<string, number>();
  readonly #orphans = new FinalizationRegistry<HeapCharge>((charge) => charge.set(0));
  #bytes = 0;
  #nextTry: Promise<void> | undefined;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get chargeBytesMax(): number {
    return this.#bytesMax * (1 - reservedShare);
  }

  open(id: string): HeapCharge {
    let charged = 0;
    return {
      set: (bytes, mayUseReserve = false) => {
        const held = (this.#byId.get(id) ?? 0) + bytes - charged;
        const free = (mayUseReserve ? this.#bytesMax : this.chargeBytesMax) - this.#bytes + charged;
        if (bytes > charged && held > free) return false;
        if (held === 0) this.#byId.delete(id);
        else this.#byId.set(id, held);
        this.#bytes += bytes - charged;
        charged = bytes;
        return true;
      },
    };
  }

  nextTry(): Promise<void> {
    this.#nextTry ??= sleep(retryMs).then(() => (this.#nextTry = undefined));
    return this.#nextTry;
  }

  releaseWith(owner: object, charge: HeapCharge): void {
    this.#orphans.register(owner, charge);
  }
}
