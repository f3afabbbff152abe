/**
 * The store: keys with their history, leases, alarms and metadata. A command is fully checked before its first change,
 * so it cannot fail halfway.
 */
import type { Bytes } from '@synod/core';
import { invariant, unreachable } from '@synod/core/internal';
import type { Alarm, ControlCommand, MetadataEntry } from '../commands/control-command.js';
import type { RefusalCode } from '../commands/refusal.js';
import type {
  DeleteRangeResponse,
  OperationResponse,
  PutResponse,
  TransactionResult,
} from '../commands/result.js';
import type {
  DeleteRangeOperation,
  Operation,
  PutOperation,
  Transaction,
  TransactionOperation,
} from '../commands/transaction.js';
import { intervalOf, type KeyText, textOf } from '../key-range.js';
import type { KeyValue } from '../key-value.js';
import type { KvLimits } from '../limits.js';
import type { BlockStore } from '../versions/segment.js';
import { VersionedKeys } from '../versions/versioned-keys.js';
import { LeaseTable } from './lease-table.js';
import { executeRange } from './range-query.js';
import { hashOfText } from './state-digest.js';
import { type Choices, chosen, hasOperation, planTransaction } from './transaction-plan.js';

/** Revision of an empty store, as in etcd. */
export const firstRevision = 1;

const emptyValue = new Uint8Array(0);
const defaultHistoryLimit = 16 * 1024 * 1024;
// Estimated memory of one lease in bytes.
const leaseBytes = 128;

/** Number of bytes that one reclaim step reads. This takes a few tens of milliseconds. */
export const reclaimStepBytes = 4 * 1024 * 1024;

/** Holds all data of a `KvStateMachine` except the client sessions. */
export class KeyValueStore {
  readonly keys: VersionedKeys;
  readonly leases = new LeaseTable();
  readonly metadata = new MetadataTable();
  /** Active alarms. Replaced, not modified. */
  alarms: readonly Alarm[] = [];
  historyLimit = defaultHistoryLimit;
  /** Revision of the last change. */
  revision = firstRevision;
  #changed = false;
  readonly #scannedKeysMax: number;
  #choices: Choices = [];
  #choicesRead = 0;

  constructor(limits: KvLimits, blocks: BlockStore) {
    this.#scannedKeysMax = limits.scannedKeysMax;
    this.keys = new VersionedKeys(blocks);
  }

  /** Size of all kept versions, leases and metadata. The same on every node. */
  get totalBytes(): number {
    return this.keys.log.bytes + this.leases.granted.size * leaseBytes + this.metadata.length;
  }

  /** Executes a transaction, or returns the reason to refuse it. */
  execute(transaction: Required<Transaction<Uint8Array>>): TransactionResult | RefusalCode {
    if (this.#hasAlarm('CORRUPT')) return 'CORRUPT';
    if (this.#hasAlarm('NOSPACE') && hasOperation(transaction, 'put')) return 'NO_SPACE';
    const choices = planTransaction(this, transaction, this.#scannedKeysMax);
    if (typeof choices === 'string') return choices;
    this.#choices = choices;
    this.#choicesRead = 0;
    this.#changed = false;
    const { succeeded, responses } = this.#executeTransaction(transaction);
    if (this.#changed) this.revision++;
    return { type: 'transaction', succeeded, revision: this.revision, responses, responsesOmitted: false };
  }

  /** Executes a control command, or returns the reason to refuse it. */
  control(index: number, command: ControlCommand): RefusalCode | undefined {
    switch (command.type) {
      case 'compact':
        return this.#hasAlarm('CORRUPT') ? 'CORRUPT' : this.#compact(command.revision);
      case 'setHistoryLimit':
        this.historyLimit = command.bytes;
        return undefined;
      case 'grantLease':
        if (this.alarms.length > 0) return this.#hasAlarm('CORRUPT') ? 'CORRUPT' : 'NO_SPACE';
        return this.leases.grant(command.lease, index) ? undefined : 'LEASE_EXISTS';
      case 'revokeLease':
        return this.#hasAlarm('CORRUPT') ? 'CORRUPT' : this.#revoke(command.id, command.ifIndex);
      case 'checkpointLeases':
        for (const checkpoint of command.checkpoints) this.leases.checkpoint(checkpoint);
        return undefined;
      case 'setAlarm': {
        const { alarm, active } = command;
        const others = this.alarms.filter(
          ({ member, type }) => member !== alarm.member || type !== alarm.type,
        );
        this.alarms = active ? [...others, alarm] : others;
        return undefined;
      }
      case 'setMetadata':
        for (const entry of command.entries) this.metadata.set(entry);
        this.metadata.version++;
        return undefined;
      default:
        return unreachable(command);
    }
  }

  /**
   * Enforces the history limit and reclaims some space. Called after every command.
   *
   * @param writtenBytes - Size of the versions that the command added. Space must be reclaimed at least as fast as it
   * is written.
   */
  maintain(writtenBytes: number): void {
    const { log } = this.keys;
    while (log.historyBytes > this.historyLimit && log.compactRevision < this.revision) {
      this.keys.compact(log.compactRevision + Math.ceil((this.revision - log.compactRevision) / 2));
    }
    this.keys.reclaim(Math.max(1, 4 * writtenBytes));
  }

  /** Returns the reason why a revision cannot be read, if there is one. 0 is the current revision. */
  refusalOfRead(revision: number): RefusalCode | undefined {
    if (revision > this.revision) return 'FUTURE_REVISION';
    return revision > 0 && revision < this.keys.log.compactRevision ? 'COMPACTED' : undefined;
  }

  #hasAlarm(type: Alarm['type']): boolean {
    return this.alarms.length > 0 && this.alarms.some((alarm) => alarm.type === type);
  }

  #compact(revision: number): RefusalCode | undefined {
    const { compactRevision } = this.keys.log;
    if (compactRevision > 0 && revision <= compactRevision) return 'COMPACTED';
    if (revision > this.revision) return 'FUTURE_REVISION';
    this.keys.compact(revision);
    this.keys.reclaim(reclaimStepBytes);
    return undefined;
  }

  #revoke(id: bigint, ifIndex: number | undefined): RefusalCode | undefined {
    if (ifIndex !== undefined && ifIndex !== this.leases.granted.get(id)?.index) return 'LEASE_NOT_FOUND';
    const keys = this.leases.keysOf(id);
    if (!this.leases.revoke(id)) return 'LEASE_NOT_FOUND';
    for (const key of keys) this.#delete(key);
    if (keys.length > 0) this.revision++;
    return undefined;
  }

  #executeTransaction(transaction: Transaction<Uint8Array>): {
    succeeded: boolean;
    responses: OperationResponse[];
  } {
    const succeeded = this.#choices[this.#choicesRead++];
    invariant(succeeded !== undefined, 'the plan must have a choice for every executed transaction');
    const responses: OperationResponse[] = [];
    for (const operation of chosen(transaction, succeeded)) responses.push(this.#executeOperation(operation));
    return { succeeded, responses };
  }

  #executeOperation(operation: Operation<Uint8Array>): OperationResponse {
    switch (operation.type) {
      case 'put':
        return this.#put(operation);
      case 'deleteRange':
        return this.#deleteRange(operation);
      case 'range':
        return executeRange(this.keys.at(operation.revision ?? 0), operation, this.#currentRevision());
      case 'transaction':
        return this.#nested(operation);
      default:
        return unreachable(operation);
    }
  }

  #put(put: PutOperation<Uint8Array>): PutResponse {
    const revision = this.revision + 1;
    const key = textOf(put.key);
    const prevKv = this.keys.put(key, (before) => versionAfter(before, put, revision));
    if (put.ignoreLease !== true) this.leases.move(key, prevKv?.lease ?? 0n, put.lease ?? 0n);
    this.#changed = true;
    return { type: 'put', revision, prevKv: put.prevKv === true ? prevKv : undefined };
  }

  #deleteRange(operation: DeleteRangeOperation<Uint8Array>): DeleteRangeResponse {
    const keys = this.keys.keysIn(intervalOf(operation));
    const prevKvs: KeyValue[] = [];
    for (const key of keys) {
      const prevKv = this.#delete(key);
      if (operation.prevKv === true) prevKvs.push(prevKv);
    }
    if (keys.length > 0) this.#changed = true;
    return { type: 'deleteRange', revision: this.#currentRevision(), deleted: keys.length, prevKvs };
  }

  #nested(operation: TransactionOperation<Uint8Array>): OperationResponse {
    const { succeeded, responses } = this.#executeTransaction(operation);
    return { type: 'transaction', revision: this.#currentRevision(), succeeded, responses };
  }

  #delete(key: KeyText): KeyValue {
    const prevKv = this.keys.delete(key, this.revision + 1);
    invariant(prevKv !== undefined, 'a key must exist to be deleted');
    this.leases.move(key, prevKv.lease, 0n);
    return prevKv;
  }

  #currentRevision(): number {
    return this.#changed ? this.revision + 1 : this.revision;
  }
}

function versionAfter(
  before: KeyValue | undefined,
  put: PutOperation<Uint8Array>,
  revision: number,
): KeyValue {
  return {
    key: put.key as Bytes,
    value: (put.value ?? before?.value ?? emptyValue) as Bytes,
    createRevision: before?.createRevision ?? revision,
    modRevision: revision,
    version: (before?.version ?? 0) + 1,
    lease: (put.ignoreLease === true ? before?.lease : put.lease) ?? 0n,
  };
}

/** A small table of strings outside the key space, for server configuration. Keeps the order of creation. */
class MetadataTable {
  /** Number of commands that have set entries. */
  version = 0;
  /** Sum of the hashes of all entries. */
  hash = 0;
  /** Total length of all names and values. */
  length = 0;
  readonly entries = new Map<string, string>();

  /** Sets or removes an entry. */
  set([name, value]: MetadataEntry): void {
    this.#account(name, -1);
    if (value === undefined) this.entries.delete(name);
    else this.entries.set(name, value);
    this.#account(name, 1);
  }

  #account(name: string, sign: 1 | -1): void {
    const value = this.entries.get(name);
    if (value === undefined) return;
    this.length += sign * (name.length + value.length);
    this.hash = (this.hash + sign * hashOfText(`${name.length} ${name}${value}`)) >>> 0;
  }
}
