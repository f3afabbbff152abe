/** The interface between a connection and its calls. */
import type { NodeId } from '@synod/core';
import type { ExchangeItem } from './exchange-items.js';
import type { PushResult } from './lane-queue.js';

/** The connection that calls use. */
export interface ExchangeLink {
  /** The peer. */
  readonly peer: NodeId;
  /**
   * Queues an item on the lane `calls`.
   *
   * @param item - The item. Its payload is copied.
   * @param bound - With `bounded`, the item may be refused as `lane-full`. `forced` is for small items that answer the
   * peer. They may exceed the lane's limit, but the connection is eventually closed if the peer keeps sending requests
   * without reading the answers.
   */
  push(item: ExchangeItem, bound: 'bounded' | 'forced'): PushResult;
  /** Resolves with `true` once the lane `calls` has room, or with `false` when the connection ends. */
  room(): Promise<boolean>;
}
