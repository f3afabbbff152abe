/** Options of a Synod node. */
import { type Membership, type NodeId, parseInteger, parseNodeId } from '@synod/core';
import type { QuorumRule } from '../quorum-system.js';

/** Limits of a Synod node. All have defaults. */
export interface SynodLimits {
  /** Ticks after which an unanswered request is retransmitted, at least 1. Default 4. */
  readonly resendTicks?: number;
  /**
   * Maximum backoff after the proposer's first preemption by a higher ballot, in ticks. At least 1. The backoff is
   * random, and its maximum doubles with each further preemption. Default 2.
   */
  readonly backOffTicks?: number;
  /** Upper limit of the backoff in ticks, at least `backOffTicks`. Default 64. */
  readonly backOffTicksMax?: number;
  /**
   * Maximum size of a value in bytes. Larger values are refused, and this node does not vote for them when others
   * propose them. Default 1 MiB.
   */
  readonly valueBytesMax?: number;
}

/** Options of a Synod node: its id, members, recovered state and limits. */
export interface SynodOptions extends SynodLimits {
  /** Id of this node. It must be a member. */
  readonly id: NodeId;
  /** The members, the same on every node. Voters are acceptors; every member may propose and learn. */
  readonly membership: Membership;
  /** The quorum rule, the same on every node. Default: majorities in both phases. */
  readonly quorums?: QuorumRule;
  /** The last durable record of this node. Omit it only for a node that has never saved one. */
  readonly recovered?: Uint8Array;
  /** Random seed for this node's backoff. It must differ between nodes. */
  readonly seed: number | string;
}

/** Validated limits with all defaults applied. */
export type SynodSettings = Required<SynodLimits>;

/**
 * Validates options and applies defaults.
 *
 * @throws InvalidArgumentError naming the first option that is out of range.
 */
export function resolveOptions(options: Omit<SynodOptions, 'recovered'>): SynodSettings {
  parseNodeId(options.id, 'id');
  const backOffTicks = parseInteger(options.backOffTicks ?? 2, 'backOffTicks', 1, 100_000);
  return {
    resendTicks: parseInteger(options.resendTicks ?? 4, 'resendTicks', 1, 100_000),
    backOffTicks,
    backOffTicksMax: parseInteger(
      options.backOffTicksMax ?? Math.max(64, backOffTicks),
      'backOffTicksMax',
      backOffTicks,
      100_000,
    ),
    valueBytesMax: parseInteger(options.valueBytesMax ?? 1024 * 1024, 'valueBytesMax', 0, 1024 ** 3),
  };
}
