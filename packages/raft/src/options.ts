/** Engine options: the options shared by all engines, plus Raft's message limits. */
import {
  resolveSharedLimits,
  type SharedLimits,
  type SharedSettings,
  type StartOptions,
} from '@synod/core/engine-parts';
import {
  entryDataBytesMax,
  parseChoice,
  parseInteger,
  type Resolved,
  resolveSizes,
} from '@synod/core/toolkit';

/** Protocol timing and limits. The defaults suit a cluster on one site with ticks of 50 ms. */
export interface RaftLimits extends SharedLimits {
  /**
   * Whether a node asks for pre-votes before it starts an election (dissertation §9.6). Without pre-votes, a node that
   * was partitioned raises the term of all others when it returns. Turn it off only to study the basic algorithm.
   * Default `true`.
   */
  readonly preVote?: boolean | undefined;
  /** Maximum bytes of entries in one append; a longer single entry is sent alone. Default 1 MiB. */
  readonly appendBytesMax?: number | undefined;
  /** Maximum number of unanswered appends to one follower. Default 64. */
  readonly appendsInFlightMax?: number | undefined;
}

/** Options of `createRaftEngine`. Only `id` and `members` are required. */
export type RaftOptions = StartOptions & RaftLimits;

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
