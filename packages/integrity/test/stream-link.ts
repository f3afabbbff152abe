/** A pair of streams on a link, in virtual time. */
import { Random } from '@synod/core';
import { afterEach, beforeEach, vi } from 'vitest';
import { DeliveryStream, type StreamOptions } from '../src/stream/index.js';

/** Replaces the clock and the timers in each test of the file. */
export function useVirtualTime(): void {
  beforeEach(
    () =>
      void vi.useFakeTimers({
        toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'setImmediate', 'performance'],
      }),
  );
  afterEach(() => void vi.useRealTimers());
}

/** A client and a listening server, up to `delayMs` apart, on a link that carries at most 1200 bytes per datagram. */
export class Link {
  delayMs = 10;
  /** Returns what arrives for a datagram. */
  carry = (datagram: Uint8Array, _to: 'client' | 'server'): readonly Uint8Array[] => [datagram];
  client = this.streamTo('server');
  server = this.streamTo('client');

  /** Loses this share of the datagrams from now on. */
  lose(share: number, seed: number): void {
    const random = new Random(seed);
    this.carry = (datagram) => (random.chance(share) ? [] : [datagram]);
  }

  streamTo(to: 'client' | 'server', options: StreamOptions = {}): DeliveryStream {
    const travelling: Uint8Array[] = [];
    const arrive = () => {
      for (const bytes of travelling.splice(0)) if (bytes.length <= 1200) this[to].receive(bytes);
    };
    const send = (datagram: Uint8Array) => {
      // A stream that was replaced stands for a killed process.
      if (stream !== this.client && stream !== this.server) return;
      for (const bytes of this.carry(datagram, to))
        if (travelling.push(bytes) === 1) setTimeout(arrive, this.delayMs);
    };
    const stream: DeliveryStream = new DeliveryStream({ send, listen: to === 'client', ...options });
    noteClose(stream);
    return stream;
  }
}

const closedStreams = new WeakSet<DeliveryStream>();

/** Makes {@link hasClosed} work for a stream. A {@link Link} calls it for its own streams. */
export function noteClose(stream: DeliveryStream): void {
  stream.once('close', () => closedStreams.add(stream));
}

/** Returns whether a stream has emitted `close`. Its property `closed` can be true before that. */
export const hasClosed = (stream: DeliveryStream) => closedStreams.has(stream);

/** Lets time pass. */
export const wait = (ms: number) => vi.advanceTimersByTimeAsync(ms);

/** Lets time pass, and returns for each promise its value, the code of its error, or `pending`. */
export async function after(ms: number, ...promises: readonly Promise<unknown>[]): Promise<unknown[]> {
  const outcomes = promises.map((promise) => promise.catch(({ code }) => code));
  await wait(ms);
  return Promise.all(outcomes.map((outcome) => Promise.race([outcome, 'pending'])));
}
