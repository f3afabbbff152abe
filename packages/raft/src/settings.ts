/** Checks the options of the engine, and applies their defaults. */
import {
  entryDataBytesMax,
  parseChoice,
  parseInteger,
  type Resolved,
  resolveSizes,
} from '@synod/core/toolkit';
import { resolveSharedLimits, type SharedSettings } from '@synod/engine-parts';

import type { RaftLimits, RaftOptions } from './options.js';

/** Names of the options that only this engine has. */
export const ownOptionNames: readonly (keyof RaftLimits)[] = [
  'preVote',
  'appendBytesMax',
  'appendsInFlightMax',
];

/** Validated limits with all defaults applied. */
export type RaftSettings = SharedSettings &
  Resolved<Pick<RaftLimits, 'preVote' | 'appendBytesMax' | 'appendsInFlightMax'>>;

/**
 * Validates options and applies defaults.
 *
 * @throws InvalidArgumentError naming the first option that is out of range.
 */
export function resolveOptions(options: RaftOptions): RaftSettings {
  const shared = resolveSharedLimits(options);
  const { batchBytesMax, ...sizes } = resolveSizes(
    { ...options, batchBytesMax: options.appendBytesMax },
    options.limits,
    'appendBytesMax',
  );
  return Object.assign(shared, sizes, {
    appendBytesMax: batchBytesMax,
    dataBytesMax: entryDataBytesMax(options.limits),
    preVote: parseChoice(options.preVote ?? true, 'preVote', [true, false]),
    appendsInFlightMax: parseInteger(options.appendsInFlightMax ?? 64, 'appendsInFlightMax', 1, 100_000),
  });
}
