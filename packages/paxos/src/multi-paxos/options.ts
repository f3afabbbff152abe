/** Engine options: the options shared by all engines, plus the limits and quorums of Multi-Paxos. */
import {
  resolveSharedLimits,
  type SharedLimits,
  type SharedSettings,
  type StartOptions,
} from '@synod/core/engine-parts';
import { entryDataBytesMax, parseInteger, type Resolved, resolveSizes } from '@synod/core/toolkit';
import type { QuorumRule } from '../quorum-system.js';

/** Protocol timing and limits. The defaults suit a cluster on one site with ticks of 50 ms. */
export interface MultiPaxosLimits extends SharedLimits {
  /** Maximum bytes of values in one message; a longer single value is sent alone. Default 1 MiB. */
  readonly acceptBytesMax?: number | undefined;
  /** Maximum number of unanswered accept messages to one acceptor. Default 64. */
  readonly acceptsInFlightMax?: number | undefined;
  /** Maximum number of proposed slots that are not decided yet; further commands wait. Default 10 000. */
  readonly windowSlotsMax?: number | undefined;
  /**
   * The quorum rule. It must be the same on every node of the group, which is not checked. It can never change: a
   * restart with another rule is refused, and so is a membership change that does not fit the rule.
   * Default: majorities in both phases.
   */
  readonly quorums?: QuorumRule | undefined;
}

/** Options of `createMultiPaxosEngine`. Only `id` and `members` are required. */
export type MultiPaxosOptions = StartOptions & MultiPaxosLimits;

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
