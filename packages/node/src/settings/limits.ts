/**
 * Limits of a node. They ensure that no caller or peer can exhaust the node's memory, and that everything the
 * node accepts can be stored, sent and applied. When the node is opened, each limit is derived from the others or
 * checked against them, because an entry cannot be refused any more once the engine has accepted it.
 */

import {
  ByteWriter,
  type EngineLimits,
  InvalidArgumentError,
  type Membership,
  type RecoveredState,
  votersOf,
  writeMembership,
} from '@synod/core';
import { entryBytes, entryDataBytesMax, parseInteger, parseKnown, type Resolved } from '@synod/core/toolkit';

/** Limits of one node. All have defaults. */
export interface NodeLimits {
  /**
   * Maximum size of a command in bytes, from 1 up to the largest size that both transport and storage support. The
   * engine gets the same limit, so set it only here. Default 2 MiB, or less if transport, storage or `pendingBytesMax`
   * require it.
   */
  readonly commandBytesMax?: number | undefined;
  /** Maximum number of pending proposals. Default 16 384. */
  readonly pendingProposalsMax?: number | undefined;
  /**
   * Maximum total size of pending proposals in bytes. Each proposal counts as the size of its command plus 32 bytes.
   * Must allow at least one command of the maximum size. Default 64 MiB, or more if one command requires it.
   */
  readonly pendingBytesMax?: number | undefined;
  /** Maximum number of pending reads. Default 65 536. */
  readonly pendingReadsMax?: number | undefined;
  /** Timeout of calls that do not set one, in milliseconds. Default 5000. */
  readonly callTimeoutMs?: number | undefined;
  /**
   * Maximum number of saves (durable writes to the log) in flight. At this limit, the node stops processing the
   * engine's output until a save completes. Default 16.
   */
  readonly savesInFlightMax?: number | undefined;
  /**
   * Maximum number of payload bytes that are accepted from peers while the node is waiting for a slow or full disk.
   * Further payloads are dropped. Default 64 MiB.
   */
  readonly stalledBytesMax?: number | undefined;
  /**
   * Size in bytes of the committed entries that wait to be applied, at which a node takes no more: a follower drops the
   * leader's entries and gets them again later, and a leader refuses proposals. Each entry counts 256 bytes extra.
   * Default 256 MiB, or a quarter of the heap's limit if that is less.
   */
  readonly unappliedBytesMax?: number | undefined;
  /**
   * Once the pending messages to a peer reach this size in bytes, they are sent without waiting for more. Default 1
   * MiB.
   */
  readonly payloadBytesGoal?: number | undefined;
  /** Maximum number of entries to apply before yielding to the event loop. Default 1000. */
  readonly applyEntriesMax?: number | undefined;
  /**
   * Size of the chunks in which a snapshot is sent to a peer, from 1 byte to 2 MiB. Default 256 KiB, or less if the
   * transport requires it.
   */
  readonly snapshotChunkBytes?: number | undefined;
  /** Maximum number of unacknowledged chunks in flight to a peer. Default 4. */
  readonly snapshotWindowChunks?: number | undefined;
  /**
   * Number of ticks without progress after which the sender of a snapshot asks whether chunks were lost. After ten
   * times this number the transfer is abandoned. Default 20.
   */
  readonly snapshotRetryTicks?: number | undefined;
}

/** Limits with the defaults filled in. */
export type Limits = Resolved<NodeLimits>;

/** Limits of transport and storage. */
export interface ExternalLimits {
  /** See {@link Transport.payloadBytesMax}. */
  readonly payloadBytesMax: number;
  /** See {@link NodeStorage.writeBytesMax}. */
  readonly writeBytesMax: number;
}

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;

/** Limits of a transport and a storage that accept any size. */
const noExternalLimits: ExternalLimits = {
  payloadBytesMax: Number.MAX_SAFE_INTEGER,
  writeBytesMax: Number.MAX_SAFE_INTEGER,
};

/** Maximum overhead of a payload in bytes: its size without the entries, votes or snapshot bytes in it. */
const payloadHeadBytes = 128;
/** Maximum overhead of a write in bytes: the engine's hard state and the fields of the record. */
const writeHeadBytes = 2 * kibibyte;
/**
 * The transport must accept payloads of at least this size, because an engine sends such payloads even without
 * proposals.
 */
const payloadBytesMin = 768;

/**
 * Checks the limits against each other and against those of transport and storage, and fills in suitable defaults.
 *
 * @throws InvalidArgumentError that names the first limit that is out of range, or two that are incompatible.
 */
export function resolveLimits(
  limits: NodeLimits,
  externalLimits: ExternalLimits = noExternalLimits,
  heapBytes = Number.POSITIVE_INFINITY,
): Limits {
  const resolve = (name: keyof NodeLimits, defaultValue: number, least: number, most?: number) =>
    parseInteger(limits[name] ?? defaultValue, name, least, most);
  const commandBytesMax = resolveCommandBytes(limits, externalLimits);
  const pieceBytesMax = externalLimits.payloadBytesMax - payloadHeadBytes;
  const snapshotChunkBytes = resolve(
    'snapshotChunkBytes',
    Math.min(256 * kibibyte, pieceBytesMax),
    1,
    2 * mebibyte,
  );
  if (snapshotChunkBytes > pieceBytesMax) {
    throw new InvalidArgumentError(
      `snapshotChunkBytes is ${formatBytes(snapshotChunkBytes)} but ${describeTransportLimit(externalLimits)}: ` +
        'lower snapshotChunkBytes, or raise that limit',
    );
  }
  const settings = {
    commandBytesMax,
    pendingProposalsMax: resolve('pendingProposalsMax', 16_384, 1),
    pendingBytesMax: resolve('pendingBytesMax', Math.max(64 * mebibyte, entryBytes(commandBytesMax)), 1),
    pendingReadsMax: resolve('pendingReadsMax', 65_536, 1),
    callTimeoutMs: resolve('callTimeoutMs', 5000, 1),
    savesInFlightMax: resolve('savesInFlightMax', 16, 1),
    stalledBytesMax: resolve('stalledBytesMax', 64 * mebibyte, 0),
    unappliedBytesMax: resolve('unappliedBytesMax', Math.min(Math.floor(heapBytes / 4), 256 * mebibyte), 1),
    payloadBytesGoal: resolve('payloadBytesGoal', mebibyte, 1),
    applyEntriesMax: resolve('applyEntriesMax', 1000, 1),
    snapshotChunkBytes,
    snapshotWindowChunks: resolve('snapshotWindowChunks', 4, 1, 256),
    snapshotRetryTicks: resolve('snapshotRetryTicks', 20, 1),
  };
  parseKnown(limits, 'limits', Object.keys(settings));
  return settings;
}

function resolveCommandBytes(
  { commandBytesMax, pendingBytesMax }: NodeLimits,
  externalLimits: ExternalLimits,
): number {
  const { payloadBytesMax, writeBytesMax } = externalLimits;
  if (payloadBytesMax < payloadBytesMin) {
    throw new InvalidArgumentError(
      `${describeTransportLimit(externalLimits)}: the engine needs at least ${payloadBytesMin} bytes, so raise that limit`,
    );
  }
  const sendable = payloadBytesMax - payloadHeadBytes - entryBytes(0);
  const storable = writeBytesMax - writeHeadBytes - entryBytes(0);
  if (storable < 1) {
    throw new InvalidArgumentError(
      `${describeStorageLimit(externalLimits)}: the engine needs ${formatBytes(writeHeadBytes)} plus room for entries, so raise that limit`,
    );
  }
  const pending =
    parseInteger(pendingBytesMax ?? Number.MAX_SAFE_INTEGER, 'pendingBytesMax', 1) - entryBytes(0);
  if (commandBytesMax === undefined && pending >= 1)
    return Math.min(2 * mebibyte, sendable, storable, pending);
  const wanted = parseInteger(commandBytesMax ?? 1, 'commandBytesMax', 1);
  const refuse = (why: string, remedy: string) =>
    new InvalidArgumentError(
      `commandBytesMax is ${formatBytes(wanted)} but ${why}: ${remedy}, or lower commandBytesMax`,
    );
  if (wanted > sendable) throw refuse(describeTransportLimit(externalLimits), 'raise that limit');
  if (wanted > storable) throw refuse(describeStorageLimit(externalLimits), 'raise that limit');
  if (wanted > pending) {
    const counted = `pendingBytesMax is ${formatBytes(pending + entryBytes(0))}, and each command counts ${entryBytes(0)} additional bytes`;
    throw refuse(counted, 'raise pendingBytesMax');
  }
  return wanted;
}

function describeTransportLimit({ payloadBytesMax }: ExternalLimits): string {
  return `the transport's payloadBytesMax (a little less than its frameBytesMax) is ${formatBytes(payloadBytesMax)}`;
}

function describeStorageLimit({ writeBytesMax }: ExternalLimits): string {
  return `the storage's writeBytesMax (recordBytesMax of a write-ahead log) is ${formatBytes(writeBytesMax)}`;
}

function formatBytes(bytes: number): string {
  if (bytes > 0 && bytes % mebibyte === 0) return `${bytes / mebibyte} MiB`;
  return bytes > 0 && bytes % kibibyte === 0 ? `${bytes / kibibyte} KiB` : `${bytes} bytes`;
}

/** Returns the maximum sizes of an engine's entries, saves and messages, such that transport and storage accept them. */
export function engineLimits(settings: Limits, externalLimits: ExternalLimits): EngineLimits {
  return {
    commandBytesMax: settings.commandBytesMax,
    messageBytesMax: externalLimits.payloadBytesMax - payloadHeadBytes,
    saveBytesMax: externalLimits.writeBytesMax - writeHeadBytes,
    pendingBytesMax: settings.pendingBytesMax,
  };
}

/**
 * Checks that the existing entries of the log can be sent and stored under the current limits, which may have been
 * lowered since the entries were written.
 *
 * @param recovered - Content of the storage.
 * @returns The largest data length among the entries.
 * @throws InvalidArgumentError when an entry or the list of members is too large.
 */
export function checkRecoveredEntries(
  limits: EngineLimits,
  recovered: RecoveredState,
  founders: Membership,
): number {
  const most = entryDataBytesMax(limits);
  const remedy = `transport and storage accept entries of at most ${formatBytes(most)}: raise the transport's frameBytesMax or the storage's recordBytesMax`;
  let longest = 0;
  for (const { index, data } of recovered.entries) {
    longest = Math.max(longest, data.length);
    if (data.length > most)
      throw new InvalidArgumentError(`entry ${index} of the log has ${data.length} bytes, but ${remedy}`);
  }
  const membership = recovered.snapshot?.membership ?? founders;
  const writer = new ByteWriter();
  // The entry of a membership change contains both the old and the new voters.
  writeMembership(writer, { ...membership, outgoingVoters: votersOf(membership) });
  if (writer.length > most) {
    throw new InvalidArgumentError(
      `an entry with the ${membership.members.length} members has ${writer.length} bytes, but ${remedy}`,
    );
  }
  return longest;
}
