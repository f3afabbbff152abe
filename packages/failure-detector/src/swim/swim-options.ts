/** Options of a SWIM member, with their ranges and validation. */
import {
  describeValue,
  InvalidArgumentError,
  type NodeId,
  parseArray,
  parseFunctions,
  parseInteger,
  parseNodeId,
  parseObject,
  type Random,
} from '@synod/core';
import { swimMessageBytesMax } from './codec.js';
import { incarnationMax, isMemberAddress } from './messages.js';

/** A member that is known from the configuration. */
export interface KnownMember {
  /** Its id. */
  readonly id: NodeId;
  /** Its address. */
  readonly address: string;
}

/** Identity and settings of a member. Times are in milliseconds. All members should have the same settings. */
export interface SwimOptions {
  /** Id of this member: unique in the group, and unchanged after a restart. */
  readonly id: NodeId;
  /** Address at which others reach this member: 1 to 255 printable ASCII characters without spaces. */
  readonly address: string;
  /**
   * Source of random choices, such as the order of probes and their start time. Use a different seed for each member,
   * such as its id, because members with equal seeds probe at the same moments.
   */
  readonly random: Random;
  /**
   * First incarnation, 0 to 2^48. Starting at 0 always works: after a restart the member learns its previous
   * incarnation from the others and takes a higher one. Using the time in milliseconds since 1970 avoids this extra
   * step. Default 0.
   */
  readonly incarnation?: number;
  /**
   * Initial members, for example from a shared configuration. They are considered alive in incarnation 0 until another
   * update arrives, and are not gossiped. May include this member. Default none.
   */
  readonly knownMembers?: readonly KnownMember[];
  /** Protocol period: one member is probed per period (SWIM §3.1). 10 to 3 600 000. Default 1000. */
  readonly periodMs?: number;
  /**
   * Time to wait for an answer before other members are asked to ping; less than the period. Default half the period.
   */
  readonly pingTimeoutMs?: number;
  /** Number of members that are asked to ping: k of SWIM §3.1. 0 to 100. Default 3. */
  readonly indirectPeers?: number;
  /**
   * The factor α of Lifeguard §IV-B: a suspected member has at least α · max(1, log10(members)) periods to refute the
   * suspicion. With 0, members are declared dead immediately, as in SWIM without suspicion.
   * 0 to 100. Default 4.
   */
  readonly suspicionMultiplier?: number;
  /**
   * The factor β of Lifeguard §IV-B: the timeout of an unconfirmed suspicion is β times the minimum timeout. With 1,
   * the timeout is fixed, as in SWIM. 1 to 100. Default 6.
   */
  readonly suspicionMaxMultiplier?: number;
  /** Number of confirmations that reduce the timeout to its minimum: K of Lifeguard §IV-B. 1 to 10. Default 3. */
  readonly suspicionConfirmations?: number;
  /**
   * Maximum local health score. At score s the member probes s + 1 times as slowly and waits s + 1 times as long
   * (Lifeguard §IV-A). 0 turns the score off. 0 to 100. Default 8.
   */
  readonly localHealthMax?: number;
  /**
   * Whether a ping to a suspected member always contains the suspicion, so that the member can refute the suspicion
   * early (Lifeguard §IV-C). Default `true`.
   */
  readonly buddySystem?: boolean;
  /**
   * The factor λ of SWIM §4.1: each member sends an update λ · ⌈log10(members + 1)⌉ times. 1 to 100.
   * Default 4.
   */
  readonly retransmitMultiplier?: number;
  /**
   * Maximum size of a message, in bytes. Updates that do not fit wait for the next message. 1000 to 65 507. Default
   * 1400.
   */
  readonly messageBytesMax?: number;
  /**
   * Interval at which the member exchanges member lists with another member, possibly a dead one, so that the
   * two sides of a partition find each other again. 0 turns the exchange off. Default 30 times the period.
   */
  readonly syncEveryMs?: number;
  /** Time for which members that died or left are remembered. Default: one day. */
  readonly deadRetentionMs?: number;
  /**
   * Maximum number of known members, including dead ones. Further members are ignored. 1 to 1 000 000. Default 10 000.
   */
  readonly membersMax?: number;
}

/**
 * Checks an address passed by a caller.
 *
 * @param address - The address.
 * @param subject - Name of the value, for the message.
 * @throws InvalidArgumentError when it is not 1 to 255 printable ASCII characters without spaces.
 */
export function checkMemberAddress(address: string, subject: string): void {
  if (isMemberAddress(address)) return;
  throw new InvalidArgumentError(
    `${subject} is ${describeValue(address)}: it must be 1 to 255 printable ASCII characters without spaces`,
  );
}

/** Settings with all defaults filled in. */
export type SwimSettings = Required<SwimOptions>;

const msMax = 1e12;

/**
 * Validates options and fills in defaults.
 *
 * @param options - The caller's options.
 * @throws InvalidArgumentError when an option is invalid.
 */
export function parseSwimOptions(options: SwimOptions): SwimSettings {
  parseObject(options, 'options');
  checkMemberAddress(options.address, 'address');
  for (const known of parseArray(options.knownMembers ?? [], 'knownMembers')) {
    parseNodeId(parseObject(known, 'a known member').id, 'id of a known member');
    checkMemberAddress(known.address, `address of ${known.id}`);
  }
  const periodMs = parseInteger(options.periodMs ?? 1000, 'periodMs', 10, 3_600_000);
  const integer = (value: number | undefined, fallback: number, name: string, least: number, most: number) =>
    parseInteger(value ?? fallback, name, least, most);
  return {
    id: parseNodeId(options.id, 'id'),
    address: options.address,
    random: parseFunctions(options.random, 'random', ['float', 'integer']),
    incarnation: integer(options.incarnation, 0, 'incarnation', 0, incarnationMax),
    knownMembers: options.knownMembers ?? [],
    periodMs,
    pingTimeoutMs: integer(options.pingTimeoutMs, Math.floor(periodMs / 2), 'pingTimeoutMs', 1, periodMs - 1),
    indirectPeers: integer(options.indirectPeers, 3, 'indirectPeers', 0, 100),
    suspicionMultiplier: integer(options.suspicionMultiplier, 4, 'suspicionMultiplier', 0, 100),
    suspicionMaxMultiplier: integer(options.suspicionMaxMultiplier, 6, 'suspicionMaxMultiplier', 1, 100),
    suspicionConfirmations: integer(options.suspicionConfirmations, 3, 'suspicionConfirmations', 1, 10),
    localHealthMax: integer(options.localHealthMax, 8, 'localHealthMax', 0, 100),
    buddySystem: options.buddySystem ?? true,
    retransmitMultiplier: integer(options.retransmitMultiplier, 4, 'retransmitMultiplier', 1, 100),
    messageBytesMax: integer(options.messageBytesMax, 1400, 'messageBytesMax', 1000, swimMessageBytesMax),
    syncEveryMs: integer(options.syncEveryMs, 30 * periodMs, 'syncEveryMs', 0, msMax),
    deadRetentionMs: integer(options.deadRetentionMs, 86_400_000, 'deadRetentionMs', 0, msMax),
    membersMax: integer(options.membersMax, 10_000, 'membersMax', 1, 1_000_000),
  };
}
