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
import type { LogEntryDocument } from '../documents/status-documents.js';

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
  readonly #describeCommand: (command: Uint8Array) => string;
  readonly #entriesMax: number;
  readonly #entries: StoredEntry[] = [];
  readonly #pool = new BytePool();

  /**
   * @param describeCommand - Describes a command in a few words. Must not throw.
   * @param entriesMax - Maximum number of entries. Default 1000.
   */
  constructor(describeCommand: (command: Uint8Array) => string, entriesMax = 1000) {
    this.#describeCommand = describeCommand;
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

  /** Returns the newest entries, oldest first. */
  last(count: number): readonly LogEntryDocument[] {
    return this.#entries.slice(-count).map(({ index, term, kind, timeMs, command }) => {
      const summary =
        typeof command === 'string' ? command : describeEntry(kind, command, this.#describeCommand);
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
    const command =
      data.length > commandBytesMax
        ? describeEntry(kind, data, this.#describeCommand)
        : this.#pool.copy(data);
    return { index, term, kind, timeMs, command };
  }
}

/** Describes an entry in a few words. `describeCommand` does this for the commands of the state machine. */
export function describeEntry(
  kind: LogEntryDocument['kind'],
  data: Uint8Array,
  describeCommand: (command: Uint8Array) => string,
): string {
  if (kind === 'noop') return 'the first entry of a new leader';
  return kind === 'membership' ? 'a membership change' : describeCommand(data);
}
