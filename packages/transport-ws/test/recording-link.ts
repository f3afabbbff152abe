/** A fake connection for the unit tests of calls. */
import { deferred } from '@synod/core/toolkit';
import type { ExchangeItem } from '../src/calls/exchange-items.js';
import type { ExchangeLink, PushResult } from '../src/calls/exchange-link.js';

/** A connection that records the items and refuses them if the test says so. */
export class RecordingLink implements ExchangeLink {
  readonly peer = 'b';
  readonly items: ExchangeItem[] = [];
  result: PushResult = 'queued';
  #room = deferred<boolean>();

  push(item: ExchangeItem, bound: 'bounded' | 'forced'): PushResult {
    if (bound === 'bounded' && this.result !== 'queued') return this.result;
    this.items.push(item);
    return 'queued';
  }

  flush(): void {}

  room(): Promise<boolean> {
    return this.#room.promise;
  }

  /** Ends the waits for room; with `false` as if the connection had ended. */
  reportRoom(hasRoom: boolean): void {
    this.#room.resolve(hasRoom);
    this.#room = deferred();
  }
}
