/** Commands for compaction, leases, alarms and metadata, and their encoding. Their result is `done` or `refused`. */

import { type ByteReader, type Bytes, ByteWriter, DecodeError, InvalidArgumentError } from '@synod/core';
import { parseInteger } from '@synod/core/toolkit';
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
  /**
   * The log index at which the lease was granted ({@link KvStateMachine.leaseIndex}). It keeps a delayed checkpoint
   * from affecting a new lease with the same id.
   */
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

/** A command for compaction, leases, alarms or metadata. */
export type ControlCommand =
  /**
   * Discards the history before `revision`, which stays readable. Refused with `COMPACTED` if there was a compaction at
   * this or a later revision, and with `FUTURE_REVISION` if the store has not reached the revision.
   */
  | { readonly type: 'compact'; readonly revision: number }
  /**
   * Discards all history, if there is any, by adding an empty revision and compacting at it. The empty revision is
   * needed because `compact` frees deleted keys only at a revision after their deletion. While the store is full, a
   * client cannot create that revision with a put.
   */
  | { readonly type: 'discardHistory' }
  /**
   * Calls {@link KvStateMachine.beginEpoch}, which raises the revision so that a recovered store does not reuse lost
   * revisions. Does nothing unless {@link KvStateMachine.awaitsEpoch} is true.
   */
  | { readonly type: 'beginEpoch'; readonly revision: number }
  /**
   * Limits the history. While superseded versions and tombstones exceed the limit, the store compacts the older half of
   * its revisions. A new store has a limit of 16 MiB. With `Infinity`, only the command `compact` discards history.
   */
  | { readonly type: 'setHistoryLimit'; readonly bytes: number }
  /** Refused with `LEASE_EXISTS` if the id is in use. */
  | { readonly type: 'grantLease'; readonly lease: Lease }
  /**
   * Removes a lease and deletes its keys in one revision. Refused with `LEASE_NOT_FOUND` if there is no such lease, or if
   * `ifIndex` is not its {@link KvStateMachine.leaseIndex}: a delayed expiry must not revoke a new lease with the same id.
   */
  | { readonly type: 'revokeLease'; readonly id: bigint; readonly ifIndex?: number | undefined }
  /** Sets {@link KvStateMachine.leaseUsedMs}. Leases that do not exist are skipped. */
  | { readonly type: 'checkpointLeases'; readonly checkpoints: readonly LeaseCheckpoint[] }
  /** Raises an alarm, or clears it. */
  | { readonly type: 'setAlarm'; readonly alarm: Alarm; readonly active: boolean }
  /** Applies the entries to {@link KvStateMachine.metadata} atomically and in order, and adds 1 to its version. */
  | { readonly type: 'setMetadata'; readonly entries: readonly MetadataEntry[] };

/**
 * Encodes a control command.
 *
 * @throws InvalidArgumentError when a number is out of range.
 */
export function encodeControl(command: ControlCommand): Bytes {
  const writer = new ByteWriter(32);
  writer.u8(commandFormat);
  writer.u8(commandKinds[command.type]);
  switch (command.type) {
    case 'compact':
    case 'beginEpoch':
      writer.varint(parseInteger(command.revision, 'revision', 0));
      break;
    case 'discardHistory':
      break;
    case 'setHistoryLimit':
      writeOptional(writer, command.bytes === Infinity ? undefined : command.bytes, 'history limit');
      break;
    case 'grantLease':
      if (command.lease.id === 0n)
        throw new InvalidArgumentError('the lease id is 0, which means no lease: use another id');
      writeLease(writer, command.lease.id);
      writer.varint(parseInteger(command.lease.ttlSeconds, 'ttlSeconds', 0));
      break;
    case 'revokeLease':
      writeLease(writer, command.id);
      writeOptional(writer, command.ifIndex, 'ifIndex');
      break;
    case 'checkpointLeases':
      writer.varint(command.checkpoints.length);
      for (const { id, index, usedMs } of command.checkpoints) {
        writeLease(writer, id);
        writer.varint(parseInteger(index, 'index', 0));
        writer.varint(parseInteger(usedMs, 'usedMs', 0));
      }
      break;
    case 'setAlarm':
      writeUint64(writer, command.alarm.member);
      writer.u8(alarmTypes.indexOf(command.alarm.type));
      writer.boolean(command.active);
      break;
    case 'setMetadata':
      writer.varint(command.entries.length);
      for (const [name, value] of command.entries) {
        writer.string(name);
        writer.boolean(value !== undefined);
        if (value !== undefined) writer.string(value);
      }
  }
  return writer.copy();
}

function writeOptional(writer: ByteWriter, value: number | undefined, subject: string): void {
  writer.boolean(value !== undefined);
  if (value !== undefined) writer.varint(parseInteger(value, subject, 0));
}

/** Reads the part of a control command that follows its kind. Throws DecodeError if it is malformed. */
export function readControlCommand(reader: ByteReader, kind: number): ControlCommand {
  switch (kind) {
    case commandKinds.compact:
      return { type: 'compact', revision: reader.varint() };
    case commandKinds.discardHistory:
      return { type: 'discardHistory' };
    case commandKinds.beginEpoch:
      return { type: 'beginEpoch', revision: reader.varint() };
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
