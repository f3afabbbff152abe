/**
 * In-memory reference implementations of the contracts, for tests, examples and browser pages. They follow all rules of
 * the contracts, but lose everything when the process ends.
 *
 * @example The transports of two nodes.
 * ```ts
 * import { MemoryNetwork } from '@synod/core/memory';
 *
 * const network = new MemoryNetwork();
 * const left = network.transport('left');
 * const right = network.transport('right');
 * ```
 *
 * @packageDocumentation
 */

export { MemoryNetwork, type MemoryNetworkOptions, type MemoryNetworkStats } from './memory-network.js';
export * from './memory-storage.js';
export { ManualClock, Timetable } from './scheduling.js';
