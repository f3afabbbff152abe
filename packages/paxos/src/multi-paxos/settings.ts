/** Checks the options of the engine, and applies their defaults. */
import { entryDataBytesMax, parseInteger, type Resolved, resolveSizes } from '@synod/core/toolkit';
import { resolveSharedLimits, type SharedSettings } from '@synod/engine-parts';

import type { MultiPaxosLimits, MultiPaxosOptions } from './options.js';

/** Names of the options that only this engine has. */
export const ownOptionNames: readonly (keyof MultiPaxosLimits)[] = [
  'acceptBytesMax',
  'acceptsInFlightMax',
  'windowSlotsMax',
  'quorums',
];

/** Validated limits with all defaults applied. */
export type MultiPaxosSettings = SharedSettings &
  Resolved<Pick<MultiPaxosLimits, 'acceptBytesMax' | 'acceptsInFlightMax' | 'windowSlotsMax' | 'quorums'>>;

/**
 * An acceptor votes at most this many slots beyond the last slot that it knows to be decided. This limit is larger than
 * any allowed `windowSlotsMax`, so it affects only nodes that lag behind the leader.
 */
export const slotsAheadMax = 1_000_000;

/**
 * Validates options and applies defaults.
 *
 * @throws InvalidArgumentError naming the first option that is out of range.
 */
export function resolveOptions(options: MultiPaxosOptions): MultiPaxosSettings {
  const shared = resolveSharedLimits(options);
  const { batchBytesMax, ...sizes } = resolveSizes(
    { ...options, batchBytesMax: options.acceptBytesMax },
    options.limits,
    'acceptBytesMax',
  );
  return Object.assign(shared, sizes, {
    acceptBytesMax: batchBytesMax,
    dataBytesMax: entryDataBytesMax(options.limits),
    acceptsInFlightMax: parseInteger(options.acceptsInFlightMax ?? 64, 'acceptsInFlightMax', 1, 100_000),
    windowSlotsMax: parseInteger(options.windowSlotsMax ?? 10_000, 'windowSlotsMax', 1, slotsAheadMax / 2),
    quorums: options.quorums ?? ({ type: 'majority' } as const),
  });
}
