/**
 * Keeps the newest committed entries of a node for display. The entries are taken from the output of the consensus
 * engine (`takeEffects`), and are formatted only on request. Their number and size are limited.
 */
import {
  type ConsensusEngine,
  type EngineMessage,
  type Entry,
  type SnapshotWork,
  wrapEngine,
} from '@synod/core';
import type { LogEntryDocument } from '../documents/status-documents.js';

/** Entries that were committed together. */
interface Batch {
  readonly entries: readonly Entry[];
  readonly timeMs: number;
  readonly bytes: number;
}

/** Maximum total size of the entries that are kept in full. Beyond it, the oldest are replaced by their summaries. */
const keptBytesMax = 4 * 1024 * 1024;

/** Describes a command. Unless `isWhole`, it may shorten long texts, and ends them with `…`. Must not throw. */
type DescribeCommand = (command: Uint8Array, isWhole?: boolean) => string;

/** Keeps the newest committed entries. */
export class LogTail {
  readonly #describeCommand: DescribeCommand;
  readonly #entriesMax: number;
  /** Summaries of the entries that are older than those in `#batches`. */
  #summaries: LogEntryDocument[] = [];
  readonly #batches: Batch[] = [];
  /** Number and size of the entries in the batches. */
  #count = 0;
  #bytes = 0;

  /** @param entriesMax - Maximum number of entries. Default 1000. */
  constructor(describeCommand: DescribeCommand, entriesMax = 1000) {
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
    const newest = this.#batches.flatMap(({ entries, timeMs }) =>
      entries.map((entry) => ({ entry, timeMs })),
    );
    const wanted = Math.min(count, this.#entriesMax);
    const described = newest.slice(-wanted).map(({ entry, timeMs }) => this.#describe(entry, timeMs));
    return [...this.#summaries, ...described].slice(-wanted);
  }

  /** Returns the entry at `index` with nothing shortened, or no entry if it is not kept in full. */
  whole(index: number): readonly LogEntryDocument[] {
    return this.#batches.flatMap(({ entries, timeMs }) =>
      entries.filter((entry) => entry.index === index).map((entry) => this.#describe(entry, timeMs, true)),
    );
  }

  #add<Message extends EngineMessage>(
    snapshots: readonly SnapshotWork<Message>[],
    committed: readonly Entry[],
  ): void {
    if (snapshots.length === 0 && committed.length === 0) return;
    const timeMs = Date.now();
    for (const { type, meta } of snapshots) {
      if (type !== 'install') continue;
      while (this.#batches.length > 0) this.#removeOldest();
      const summary = `snapshot through index ${meta.index} installed`;
      this.#summaries.push({ index: meta.index, term: meta.term, kind: 'snapshot', summary, timeMs });
    }
    const bytes = committed.reduce((sum, { data }) => sum + data.length, 0);
    this.#batches.push({ entries: committed, timeMs, bytes });
    this.#count += committed.length;
    this.#bytes += bytes;
    while (this.#bytes > keptBytesMax || this.#count >= 2 * this.#entriesMax) this.#removeOldest();
  }

  /** Removes the oldest batch. Keeps a summary of each of its entries that is among the newest `#entriesMax`. */
  #removeOldest(): void {
    const { entries = [], timeMs = 0, bytes = 0 } = this.#batches.shift() ?? {};
    this.#count -= entries.length;
    this.#bytes -= bytes;
    const wanted = this.#entriesMax - this.#count;
    if (wanted <= 0) return;
    for (const entry of entries.slice(-wanted)) this.#summaries.push(this.#describe(entry, timeMs));
    if (this.#summaries.length >= 2 * this.#entriesMax)
      this.#summaries = this.#summaries.slice(-this.#entriesMax);
  }

  #describe({ index, term, kind, data }: Entry, timeMs: number, isWhole = false): LogEntryDocument {
    const summary = describeEntry(kind, data, (command) => this.#describeCommand(command, isWhole));
    return { index, term, kind, summary, timeMs };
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
