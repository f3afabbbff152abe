/**
 * One direction of a TCP connection over a faulty network. TCP never omits or reorders bytes: it sends a lost packet
 * again after a timeout that doubles each time (RFC 6298 §5), and later bytes wait for that packet.
 */
import type { PathFaults } from './node-faults.js';

interface Packet {
  readonly bytes: number;
  readonly dueMs: number;
  readonly deliver: (done: () => void) => void;
}

/** The minimum retransmission timeout of Linux, in milliseconds. */
export const retransmitMs = 200;
const retransmitMsMax = 3_200;
const windowBytes = 1 << 20;

/** Delivers packets in order, with the delays that the current faults cause. */
export class FaultyPath {
  readonly #faults: () => PathFaults;
  readonly #random: () => number;
  readonly #packets: Packet[] = [];
  #bytes = 0;
  #timer: NodeJS.Timeout | undefined;
  #timeoutMs = retransmitMs;
  /**
   * Time of the last successful transmission. A transmission carries all packets whose delay has elapsed, so a packet
   * with `dueMs` up to this time is delivered without another random draw for loss.
   */
  #arrivedMs = Number.NEGATIVE_INFINITY;

  /**
   * @param faults - Returns the current faults.
   * @param random - Returns a number from 0 to below 1.
   */
  constructor(faults: () => PathFaults, random: () => number = Math.random) {
    this.#faults = faults;
    this.#random = random;
  }

  /** Whether there is no fault and no waiting packet, so that the caller can deliver a packet itself. */
  get isClear(): boolean {
    const { isCut, delayMs, loss } = this.#faults();
    return this.#packets.length === 0 && !isCut && delayMs === 0 && loss === 0;
  }

  /** Whether the sender must wait for a delivery before it sends more. */
  get isFull(): boolean {
    return this.#bytes >= windowBytes;
  }

  /**
   * Sends a packet. `deliver` is called when the packet arrives. The next packet waits until `deliver` has called
   * `done`.
   */
  send(bytes: number, deliver: Packet['deliver']): void {
    const { delayMs } = this.#faults();
    this.#bytes += bytes;
    if (this.#packets.push({ bytes, deliver, dueMs: performance.now() + delayMs }) === 1)
      this.#advanceIn(delayMs);
  }

  /** Drops all waiting packets. */
  close(): void {
    clearTimeout(this.#timer);
    this.#packets.length = 0;
  }

  #advance(): void {
    const [packet] = this.#packets;
    if (packet === undefined) return;
    const waitMs = packet.dueMs <= this.#arrivedMs ? 0 : this.#transmit(packet);
    if (waitMs > 0) this.#advanceIn(waitMs);
    else
      packet.deliver(() => {
        this.#packets.shift();
        this.#bytes -= packet.bytes;
        if (this.#packets.length > 0) queueMicrotask(() => this.#advance());
      });
  }

  /** Returns 0 if the packet arrives now, otherwise the time until the next attempt. */
  #transmit({ dueMs }: Packet): number {
    const { isCut, loss } = this.#faults();
    const nowMs = performance.now();
    if (nowMs < dueMs) return dueMs - nowMs;
    if (isCut) return retransmitMs;
    if (this.#random() < loss) {
      const waitMs = this.#timeoutMs;
      this.#timeoutMs = Math.min(2 * waitMs, retransmitMsMax);
      return waitMs;
    }
    this.#timeoutMs = retransmitMs;
    this.#arrivedMs = nowMs;
    return 0;
  }

  #advanceIn(delayMs: number): void {
    this.#timer = setTimeout(() => this.#advance(), delayMs);
  }
}
