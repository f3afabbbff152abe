/** Transfers that share a bottleneck with a drop-tail queue, in virtual time: ours at the defaults, and TCP Reno. */
import { Random } from '@synod/core';
import { Timetable } from '@synod/core/memory';
import { DeliveryReceiver, DeliverySender, segmentBytes } from '../src/index.js';

/** A path. Loss and jitter apply in both directions. */
export interface Path {
  mbit: number;
  roundTripMs: number;
  queuePackets: number;
  loss: number;
  /** Duration for which one decision about loss holds. */
  burstMs: number;
  /** Additional random delay that reorders packets. */
  reorderMs: number;
  /** Additional random delay that keeps the order, as a share of the path's delay. */
  noise: number;
}

/** One transfer. */
export interface Flow {
  /** Blocks that have arrived, including those that wait for an earlier one. */
  delivered: number;
  acknowledgements: number;
}

/** Every data packet counts with this size. The blocks themselves are short, to save time. */
const packetBits = 1200 * 8;
const block = new Uint8Array(1);

/** A path with a clock. */
export class Bottleneck {
  readonly path: Path;
  counts = { passed: 0, dropped: 0, queuedMs: 0 };
  readonly #random: Random;
  readonly #events = new Timetable<() => void>();
  readonly #there = this.#direction();
  readonly #back = this.#direction();
  #nowMs = 0;
  #freeAtMs = 0;

  constructor(path: Partial<Path>, seed: number) {
    const usual = {
      mbit: 10,
      roundTripMs: 50,
      queuePackets: 52,
      loss: 0,
      burstMs: 0,
      reorderMs: 0,
      noise: 0.04,
    };
    this.path = { ...usual, ...path };
    this.#random = new Random(seed);
  }

  /** Time to transmit one packet. */
  get packetMs(): number {
    return packetBits / this.path.mbit / 1000;
  }

  runUntil(ms: number): void {
    while (this.#events.nextAt <= ms) {
      this.#nowMs = this.#events.nextAt;
      this.#events.take()?.();
    }
  }

  /** Adds a transfer with a sender and a receiver. Their timers have a resolution of `tickMs`. */
  addFlow(
    startMs: number,
    { blocks = Number.POSITIVE_INFINITY, acknowledgeEvery = 0, tickMs = 1 } = {},
  ): Flow {
    const flow = { delivered: 0, acknowledgements: 0 };
    const sender = new DeliverySender({ epoch: 1, seed: this.#random.integer(0, 1e9) });
    const receiver = new DeliveryReceiver({ epoch: 1, ...(acknowledgeEvery > 0 && { acknowledgeEvery }) });
    let arrived = 0;
    const step = (end: DeliverySender | DeliveryReceiver, bytes?: Uint8Array) => {
      const nowMs = this.#nowMs;
      end.step(bytes === undefined ? { type: 'tick', nowMs } : { type: 'receive', nowMs, bytes });
      const room = Math.min(sender.freeBlocks, blocks - sender.nextSequence);
      if (room > 0) sender.step({ type: 'offer', nowMs, blocks: Array(room).fill(block) });
      if (room > 0 && sender.nextSequence === blocks) sender.step({ type: 'finish', nowMs });
      for (const segment of sender.takeEffects()?.send ?? [])
        this.#enqueue(() => step(receiver, segmentBytes(segment)));
      const effects = receiver.takeEffects();
      const { delivered, heldBlocks } = receiver.status();
      flow.delivered += delivered + heldBlocks - arrived;
      arrived = delivered + heldBlocks;
      for (const segment of effects?.send ?? []) {
        if (segment.type === 'acknowledgement') flow.acknowledgements++;
        this.#back(nowMs, () => step(sender, segmentBytes(segment)));
      }
    };
    this.#events.put(startMs, () => {
      sender.step({ type: 'connect', nowMs: startMs });
      step(sender);
    });
    this.#repeat(startMs, tickMs, () => {
      for (const end of [sender, receiver])
        if (end.wakeAtMs !== undefined && end.wakeAtMs <= this.#nowMs) step(end);
    });
    return flow;
  }

  /** Adds a model of TCP Reno (RFC 5681) with perfect selective acknowledgements, for paths that keep the order. */
  addReno(startMs: number): Flow {
    const flow = { delivered: 0, acknowledgements: 0 };
    const tcp = {
      window: 10,
      threshold: Number.POSITIVE_INFINITY,
      next: 0,
      oldest: 0,
      recovery: 0,
      heardMs: startMs,
    };
    const halve = () => {
      tcp.threshold = Math.max(2, tcp.window / 2);
      tcp.window = tcp.threshold;
      tcp.recovery = tcp.next;
    };
    const send = () => {
      while (tcp.next - tcp.oldest + 1 <= tcp.window) {
        const number = tcp.next++;
        this.#enqueue(() => {
          flow.delivered++;
          this.#back(this.#nowMs, () => acknowledge(number));
        });
      }
    };
    const acknowledge = (number: number) => {
      if (number < tcp.oldest) return;
      if (number > tcp.oldest && number > tcp.recovery) halve();
      else if (number >= tcp.recovery) tcp.window += tcp.window < tcp.threshold ? 1 : 1 / tcp.window;
      tcp.oldest = number + 1;
      tcp.heardMs = this.#nowMs;
      send();
    };
    this.#repeat(startMs, 10, () => {
      if (this.#nowMs - tcp.heardMs > 1000) {
        halve();
        Object.assign(tcp, { window: 1, oldest: tcp.next, heardMs: this.#nowMs });
      }
      send();
    });
    return flow;
  }

  #repeat(atMs: number, everyMs: number, action: () => void): void {
    this.#events.put(atMs, () => {
      action();
      this.#repeat(atMs + everyMs, everyMs, action);
    });
  }

  #enqueue(arrive: () => void): void {
    const queuedMs = Math.max(0, this.#freeAtMs - this.#nowMs);
    if (queuedMs > this.path.queuePackets * this.packetMs) {
      this.counts.dropped++;
      return;
    }
    this.counts.passed++;
    this.counts.queuedMs += queuedMs;
    this.#freeAtMs = this.#nowMs + queuedMs + this.packetMs;
    this.#there(this.#freeAtMs, arrive);
  }

  #direction(): (leftMs: number, arrive: () => void) => void {
    let burst = { isLost: false, untilMs: 0 };
    let latestMs = 0;
    return (leftMs, arrive) => {
      const { loss, burstMs, roundTripMs, noise, reorderMs } = this.path;
      if (leftMs >= burst.untilMs) burst = { isLost: this.#random.float() < loss, untilMs: leftMs + burstMs };
      if (burst.isLost) return;
      latestMs = Math.max(latestMs, leftMs + (roundTripMs / 2) * (1 + noise * this.#random.float()));
      this.#events.put(latestMs + reorderMs * this.#random.float(), arrive);
    };
  }
}
