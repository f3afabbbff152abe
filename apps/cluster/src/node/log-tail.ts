/**
 * Keeps the newest committed entries of a node for display. The entries come from the engine's effects and are
 * formatted only on request. Their number and size are limited.
 */
import {
  type ConsensusEngine,
  type EngineMessage,
  type Entry,
  type LogIndex,
  type SnapshotWork,
  type Term,
  wrapEngine,
} from '@synod/core';
import { BytePool } from '@synod/core/internal';
import { decodeCommand, type Operation, type TransactionCommand, widestKvLimits } from '@synod/kv';
import { base64Of, textOf } from '../rest/key-encoding.js';
import type { LogEntryDocument } from '../rest/rest-documents.js';

interface StoredEntry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly kind: LogEntryDocument['kind'];
  readonly timeMs: number;
  /** The command, or a summary when the command is too long to keep. */
  readonly command: Uint8Array | string;
}

const commandBytesMax = 512;

/** Keeps the newest committed entries. */
export class LogTail {
  readonly #entriesMax: number;
  readonly #entries: StoredEntry[] = [];
  readonly #pool = new BytePool();

  /** @param entriesMax - Maximum number of entries. Default 1000. */
  constructor(entriesMax = 1000) {
    this.#entriesMax = entriesMax;
  }

  /** Wraps an engine so that its committed entries are added to this log tail. */
  watch<Message extends EngineMessage>(engine: ConsensusEngine<Message>): ConsensusEngine<Message> {
    return wrapEngine(engine, {
      takeEffects: () => {
        const effects = engine.takeEffects();
        if (effects !== undefined) this.#add(effects.snapshots, effects.committed);
        return effects;
      },
    });
  }

  /**
   * Returns the newest entries, oldest first.
   *
   * @param count - Maximum number of entries.
   */
  last(count: number): readonly LogEntryDocument[] {
    return this.#entries.slice(-count).map(({ index, term, kind, timeMs, command }) => {
      const summary = typeof command === 'string' ? command : summaryOf(kind, command);
      return { index, term, kind, summary, timeMs };
    });
  }

  #add<Message extends EngineMessage>(
    snapshots: readonly SnapshotWork<Message>[],
    committed: readonly Entry[],
  ): void {
    if (snapshots.length === 0 && committed.length === 0) return;
    const timeMs = Date.now();
    for (const { type, meta } of snapshots) {
      if (type !== 'install') continue;
      const command = `snapshot through index ${meta.index} installed`;
      this.#entries.push({ index: meta.index, term: meta.term, kind: 'snapshot', timeMs, command });
    }
    for (let at = Math.max(0, committed.length - this.#entriesMax); at < committed.length; at++) {
      const entry = committed[at];
      if (entry !== undefined) this.#entries.push(this.#store(entry, timeMs));
    }
    if (this.#entries.length >= this.#entriesMax * 2)
      this.#entries.splice(0, this.#entries.length - this.#entriesMax);
  }

  /** Copies short commands, because an entry's bytes may be a view of a much larger buffer. */
  #store({ index, term, kind, data }: Entry, timeMs: number): StoredEntry {
    const command = data.length > commandBytesMax ? summaryOf(kind, data) : this.#pool.copy(data);
    return { index, term, kind, timeMs, command };
  }
}

/** Describes an entry in a few words. */
export function summaryOf(kind: LogEntryDocument['kind'], data: Uint8Array): string {
  if (kind === 'noop') return 'the first entry of a new leader';
  if (kind === 'membership') return 'a membership change';
  try {
    const command = decodeCommand(data, widestKvLimits);
    switch (command.type) {
      case 'openSession':
        return 'open a session';
      case 'closeSession':
        return `close session ${command.session}`;
      case 'compact':
        return `compact at revision ${command.revision}`;
      case 'setHistoryLimit':
        return Number.isFinite(command.bytes)
          ? `limit the history to ${command.bytes} bytes`
          : 'keep the whole history';
      case 'grantLease':
        return `grant lease ${command.lease.id.toString(16)} for ${command.lease.ttlSeconds} s`;
      case 'revokeLease':
        return `revoke lease ${command.id.toString(16)}`;
      case 'setAlarm':
        return `${command.active ? 'raise' : 'clear'} the alarm ${command.alarm.type}`;
      // Omits the metadata entries, because they contain password hashes.
      case 'setMetadata':
        return 'change the metadata';
      case 'transaction':
        return `${transactionSummary(command)}${sessionSummary(command)}`;
    }
  } catch {
    return `an invalid command of ${data.length} bytes`;
  }
}

function transactionSummary({ transaction: { compares, success, failure } }: TransactionCommand): string {
  const [operation] = success;
  const condition =
    compares.length === 0
      ? ''
      : ` if ${compares.length} condition${compares.length > 1 ? 's are true' : ' is true'}`;
  if (operation !== undefined && success.length === 1) return `${operationSummary(operation)}${condition}`;
  return `transaction of ${success.length} or ${failure.length} operations${condition}`;
}

function operationSummary(operation: Operation<Uint8Array>): string {
  switch (operation.type) {
    case 'put':
      return `put ${preview(operation.key)} = ${operation.value === undefined ? '(unchanged)' : preview(operation.value)}`;
    case 'deleteRange': {
      const many = operation.rangeEnd !== undefined && operation.rangeEnd.length > 0;
      return many ? `delete a range from ${preview(operation.key)}` : `delete ${preview(operation.key)}`;
    }
    case 'range':
      return `read ${preview(operation.key)}`;
    case 'transaction':
      return 'nested transaction';
  }
}

function sessionSummary({ sequence }: TransactionCommand): string {
  return sequence === undefined ? '' : ` (session ${sequence.session}, number ${sequence.sequence})`;
}

function preview(bytes: Uint8Array): string {
  const text = textOf(bytes);
  if (text === undefined) return `base64 ${base64Of(bytes.subarray(0, 24))}${bytes.length > 24 ? '…' : ''}`;
  return JSON.stringify(text.length > 40 ? `${text.slice(0, 40)}…` : text);
}
