/** Options of a register node. */
import { type Membership, type NodeId, parseInteger } from '@synod/core';
import type { QuorumRule } from '../quorum-system.js';
import { resolveOptions as resolveSynodOptions, type SynodLimits } from '../synod/options.js';
import type { RecoveredRegisters } from './effects.js';

/** Limits of a register node. All have defaults. */
export interface RegisterLimits extends SynodLimits {
  /** Maximum length of a key in UTF-16 code units, at least 1. Default 512. */
  readonly keyLengthMax?: number;
  /**
   * Maximum number of registers on this node, at least 1. Requests that would create another one are not answered.
   * Default 1 000 000.
   */
  readonly registersMax?: number;
  /**
   * Maximum number of pending changes on this node, at least 1; further ones are refused with `OVERLOADED`.
   * Default 100 000.
   */
  readonly pendingMax?: number;
  /** Maximum number of changes of one key that are applied in one round, at least 1. Default 1000. */
  readonly batchMax?: number;
  /** Maximum number of keys for which this node remembers a promised next ballot, at least 0. Default 10 000. */
  readonly promisedKeysMax?: number;
  /**
   * Number of ballot rounds that are reserved with one durable write, at least 1. A restart skips the unused ones.
   * Default 1000.
   */
  readonly reservedRounds?: number;
}

/** Options of a register node: its id, members, recovered state and limits. */
export interface RegisterOptions extends RegisterLimits {
  /** Id of this node. It must be a member. */
  readonly id: NodeId;
  /** The members, the same on every node. Voters are acceptors; every member may change registers. */
  readonly membership: Membership;
  /** The quorum rule, the same on every node. Default: majorities in both phases. */
  readonly quorums?: QuorumRule;
  /** State recovered from storage. Omit it only for a node that has never saved anything. */
  readonly recovered?: RecoveredRegisters;
  /** Random seed for this node's backoff. It must differ between nodes. */
  readonly seed: number | string;
}

/** Validated limits with all defaults applied. */
export type RegisterSettings = Required<RegisterLimits>;

/**
 * Validates options and applies defaults.
 *
 * @throws InvalidArgumentError naming the first option that is out of range.
 */
export function resolveOptions(options: RegisterOptions): RegisterSettings {
  return {
    ...resolveSynodOptions(options),
    keyLengthMax: parseInteger(options.keyLengthMax ?? 512, 'keyLengthMax', 1, 65_536),
    registersMax: parseInteger(options.registersMax ?? 1_000_000, 'registersMax', 1),
    pendingMax: parseInteger(options.pendingMax ?? 100_000, 'pendingMax', 1),
    batchMax: parseInteger(options.batchMax ?? 1000, 'batchMax', 1, 1_000_000),
    promisedKeysMax: parseInteger(options.promisedKeysMax ?? 10_000, 'promisedKeysMax', 0),
    reservedRounds: parseInteger(options.reservedRounds ?? 1000, 'reservedRounds', 1, 1_000_000),
  };
}
