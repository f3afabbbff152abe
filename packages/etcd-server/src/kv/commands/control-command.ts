/** Commands for compaction, leases, alarms and metadata, and their encoding. Their result is `done` or `refused`. */

import { type ByteReader, type Bytes, ByteWriter, DecodeError, InvalidArgumentError } from '@synod/core';
import { parseArray, parseInteger, parseObject } from '@synod/core/toolkit';
import { readLease, readUint64, writeLease, writeUint64 } from '../key-value.js';
import { alarmTypes, commandFormat, commandKinds } from './command-format.js';

/** A lease. Its keys are deleted when it is revoked. */
export interface Lease {
  /** A signed 64-bit integer other than 0. */
  readonly id: bigint;
  /** Granted time to live: an integer of 0 or more. The store only records it. */
  readonly ttlSeconds: number;
}

/** How much of its time to live a lease has used since its last renewal. */
export interface LeaseCheckpoint {
  /** Id of the lease. */
  readonly id: bigint;
  /** Its {@link KvStateMachine.leaseIndex}, so that a delayed checkpoint does not affect a new lease with the same id. */
  readonly index: number;
  /** An integer of 0 or more. The store only records it. */
  readonly usedMs: number;
}

/** An alarm. While it is active, the store refuses the commands that etcd would refuse under this alarm. */
export interface Alarm {
  /** Id of the affected member: an unsigned 64-bit integer. */
  readonly member: bigint;
  /**
   * `NOSPACE` refuses lease grants, and transactions that contain a put. `CORRUPT` refuses all transactions, grants,
   * revocations and compactions.
   */
  readonly type: 'NOSPACE' | 'CORRUPT';
}

/** A name in the metadata with its new value; `undefined` removes it. */
export type MetadataEntry = readonly [name: string, value: string | undefined];

/** A decoded command for compaction, leases, alarms or metadata. */
export type ControlCommand =
  | { readonly type: 'compact'; readonly revision: number }
  | { readonly type: 'setHistoryLimit'; readonly bytes: number }
  | { readonly type: 'grantLease'; readonly lease: Lease }
  | { readonly type: 'revokeLease'; readonly id: bigint; readonly ifIndex: number | undefined }
  | { readonly type: 'checkpointLeases'; readonly checkpoints: readonly LeaseCheckpoint[] }
  | { readonly type: 'setAlarm'; readonly alarm: Alarm; readonly active: boolean }
  | { readonly type: 'setMetadata'; readonly entries: readonly MetadataEntry[] };

/**
 * Encodes a command that discards the history before a revision. Refused with `COMPACTED` if there was a compaction at
 * this or a later revision, and with `FUTURE_REVISION` if the store has not reached the revision.
 *
 * @param revision - The oldest revision that stays readable.
 * @throws InvalidArgumentError when it is not an integer of 0 or more.
 */
export function encodeCompact(revision: number): Bytes {
  const writer = begin('compact');
  writer.varint(parseInteger(revision, 'revision', 0));
  return writer.copy();
}

/**
 * Encodes a command that limits the history. While superseded versions and tombstones exceed the limit, the store
 * compacts the older half of its revisions. A new store has a limit of 16 MiB.
 *
 * @param bytes - An integer of 0 or more, or `Infinity` to compact only with {@link encodeCompact}.
 * @throws InvalidArgumentError for any other number.
 */
export function encodeSetHistoryLimit(bytes: number): Bytes {
  const writer = begin('setHistoryLimit');
  const isLimited = bytes !== Number.POSITIVE_INFINITY;
  writer.boolean(isLimited);
  if (isLimited) writer.varint(parseInteger(bytes, 'history limit', 0));
  return writer.copy();
}

/**
 * Encodes a command that grants a lease. Refused with `LEASE_EXISTS` if the id is in use.
 *
 * @throws InvalidArgumentError when one of them is out of range.
 */
export function encodeGrantLease(lease: Lease): Bytes {
  parseObject(lease, 'lease');
  if (lease.id === 0n)
    throw new InvalidArgumentError('the lease id is 0, which means no lease: use another id');
  const writer = begin('grantLease');
  writeLease(writer, lease.id);
  writer.varint(parseInteger(lease.ttlSeconds, 'ttlSeconds', 0));
  return writer.copy();
}

/**
 * Encodes a command that removes a lease and deletes its keys in one revision. Refused with `LEASE_NOT_FOUND` if there
 * is no such lease.
 *
 * @param ifIndex - Revokes the lease only if its {@link KvStateMachine.leaseIndex} has this value, so that a delayed
 * expiry cannot revoke a new lease with the same id.
 * @throws InvalidArgumentError when a number is out of range.
 */
export function encodeRevokeLease(id: bigint, ifIndex?: number): Bytes {
  const writer = begin('revokeLease');
  writeLease(writer, id);
  writer.boolean(ifIndex !== undefined);
  if (ifIndex !== undefined) writer.varint(parseInteger(ifIndex, 'ifIndex', 0));
  return writer.copy();
}

/**
 * Encodes a command that sets {@link KvStateMachine.leaseUsedMs}. Leases that do not exist are skipped.
 *
 * @throws InvalidArgumentError when a number is out of range.
 */
export function encodeCheckpointLeases(checkpoints: readonly LeaseCheckpoint[]): Bytes {
  parseArray(checkpoints, 'checkpoints');
  const writer = begin('checkpointLeases');
  writer.varint(checkpoints.length);
  for (const { id, index, usedMs } of checkpoints) {
    writeLease(writer, id);
    writer.varint(parseInteger(index, 'index', 0));
    writer.varint(parseInteger(usedMs, 'usedMs', 0));
  }
  return writer.copy();
}

/**
 * Encodes a command that raises or clears an alarm.
 *
 * @param active - Whether to raise it.
 * @throws InvalidArgumentError when the member is out of range or the type is unknown.
 */
export function encodeSetAlarm(alarm: Alarm, active: boolean): Bytes {
  const { member, type } = parseObject(alarm, 'alarm');
  if (typeof member !== 'bigint' || BigInt.asUintN(64, member) !== member) {
    throw new InvalidArgumentError(`member is ${String(member)}: it must be a bigint from 0 to 2^64 - 1`);
  }
  if (!alarmTypes.includes(type)) {
    throw new InvalidArgumentError(`alarm type is ${String(type)}: it must be ${alarmTypes.join(' or ')}`);
  }
  const writer = begin('setAlarm');
  writeUint64(writer, member);
  writer.u8(alarmTypes.indexOf(type));
  writer.boolean(active);
  return writer.copy();
}

/**
 * Encodes a command that changes {@link KvStateMachine.metadata} atomically, and adds 1 to its version.
 *
 * @param entries - The changes, applied in this order.
 * @throws InvalidArgumentError when a name or value is not a string.
 */
export function encodeSetMetadata(entries: readonly MetadataEntry[]): Bytes {
  parseArray(entries, 'entries');
  const writer = begin('setMetadata');
  writer.varint(entries.length);
  for (const [name, value] of entries) {
    writer.string(name);
    writer.boolean(value !== undefined);
    if (value !== undefined) writer.string(value);
  }
  return writer.copy();
}

/** Reads the part of a control command that follows its kind. Throws DecodeError if it is malformed. */
export function readControlCommand(reader: ByteReader, kind: number): ControlCommand {
  switch (kind) {
    case commandKinds.compact:
      return { type: 'compact', revision: reader.varint() };
    case commandKinds.setHistoryLimit:
      return {
        type: 'setHistoryLimit',
        bytes: reader.boolean() ? reader.varint() : Number.POSITIVE_INFINITY,
      };
    case commandKinds.grantLease: {
      const id = readLease(reader);
      if (id === 0n) throw new DecodeError('the id of a granted lease is 0');
      return { type: 'grantLease', lease: { id, ttlSeconds: reader.varint() } };
    }
    case commandKinds.revokeLease:
      return {
        type: 'revokeLease',
        id: readLease(reader),
        ifIndex: reader.boolean() ? reader.varint() : undefined,
      };
    case commandKinds.checkpointLeases: {
      const length = reader.count(reader.remaining, 'checkpoints');
      const read = () => ({ id: readLease(reader), index: reader.varint(), usedMs: reader.varint() });
      return { type: 'checkpointLeases', checkpoints: Array.from({ length }, read) };
    }
    case commandKinds.setAlarm: {
      const member = readUint64(reader);
      const type = alarmTypes[reader.u8()];
      if (type === undefined) throw new DecodeError('the alarm type is unknown');
      return { type: 'setAlarm', alarm: { member, type }, active: reader.boolean() };
    }
    case commandKinds.setMetadata: {
      const entries: MetadataEntry[] = [];
      for (let left = reader.count(reader.remaining, 'metadata entries'); left > 0; left--) {
        entries.push([reader.string(), reader.boolean() ? reader.string() : undefined]);
      }
      return { type: 'setMetadata', entries };
    }
    default:
      throw new DecodeError(`command kind ${kind} is unknown`);
  }
}

function begin(type: ControlCommand['type']): ByteWriter {
  const writer = new ByteWriter(32);
  writer.u8(commandFormat);
  writer.u8(commandKinds[type]);
  return writer;
}
