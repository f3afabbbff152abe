/**
 * Ensures that a restart gives the state that was acknowledged. A node replays the commands after its last snapshot with
 * whatever code it has now. So it avoids the replay with a snapshot when it closes, and in case it cannot close, it
 * records the digest of its state after each entry and compares it when the replay gets there. In development
 * the record also holds the state if it is small, which then replaces the result of a replay with edited handlers.
 */
import { close, constants, openSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type LogIndex, SynodError } from '@synod/core';
import { ownerOnly } from '@synod/core/toolkit';
import type { ClusterNode } from '@synod/node';
import { warn } from '@synod/node/internal';
import type { Machine } from '../machine/machine.js';
import type { MachineState } from '../machine/machine-state.js';
import type { ReplicatedMachine } from '../machine/replicated-machine.js';
import { digestOf } from '../state/digest.js';
import { copyPlain } from '../state/plain-data.js';

/** What a replay depends on, as far as it can be seen. The keys are used in messages. */
type Setup = Readonly<Record<string, string | number>>;

/** The last entry that a node has applied. */
interface ReplayRecord {
  readonly index: LogIndex;
  /** The time of the state. It tells the entry from one with the same index in the log of another cluster. */
  readonly nowMs: number;
  readonly digest: number;
  readonly setup: Setup;
  /** A snapshot in Base64, or an empty text. It has its own line, so that a partial write cannot damage the rest. */
  readonly state: string;
}

/** Where the record is kept. */
export interface ReplayFile {
  /** Name, for messages. */
  readonly path: string;
  /** The content when the node started. */
  readonly text: string;
  /** Replaces the content. */
  write(text: string): void;
  /** Releases the file. */
  close(): void;
}

/** Time from a command to the snapshot that contains it, in development, in milliseconds. */
const snapshotAfterMs = 100;
/** Ratio of the pause after such a snapshot to its duration. It limits the cost for a large state. */
const pauseFactor = 20;
/** Length of a round in which a closing node catches up, in development, in milliseconds, and the number of rounds. */
const roundMs = 100;
const roundsMax = 8;
/** Maximum size of a state that is recorded, in bytes. */
const recordedBytesMax = 256 * 1024;
/** Recording the state takes at most one part in this many of the time, apart from a burst, in milliseconds. */
const recordingShare = 5;
const recordingBurstMs = 1000;

/** Checks the replay of one node, and takes the snapshots that avoid it. */
export class ReplayGuard {
  readonly #file: ReplayFile;
  readonly #setup: Setup;
  readonly #setupText: string;
  /** The record of the previous start, until the replay has reached it. */
  #expected: ReplayRecord | undefined;
  /** Present if snapshots follow each command. */
  #node: ClusterNode<unknown> | undefined;
  #timer: NodeJS.Timeout | undefined;
  #pauseMs = snapshotAfterMs;
  /** Time before which the state is not recorded. */
  #recordingMs = 0;
  #handlerIndex = 0;
  #isClosed = false;

  /** @param isDevelopment - Whether edited handlers are expected, so that they cause no warning. */
  constructor(setup: Setup, file: ReplayFile, isDevelopment: boolean) {
    this.#setup = setup;
    this.#file = file;
    this.#setupText = JSON.stringify(this.#setup);
    this.#expected = parseRecord(this.#file.text);
    const changes = this.#changes();
    if (changes.includes('the version')) return;
    const edited = changes.filter(
      (part) => part === 'initial' || (part === 'the handlers' && !isDevelopment),
    );
    if (edited.length > 0)
      warn(
        `${edited.join(' and ')} changed since the last start, but the machine still has version ${setup['the version']}. ` +
          'The stored state is kept as it is. To change it, or to restart one node at a time, define a new version with "previous"',
      );
  }

  /**
   * Must be called after each entry, before its callers get their answers.
   *
   * @returns An error with the code `STATE_DIVERGED` if a replay gave another state.
   */
  applied(index: LogIndex, machine: ReplicatedMachine): SynodError | undefined {
    if (this.#isClosed) return undefined;
    const { state } = machine;
    const { nowMs } = state;
    const expected = this.#expected;
    if (expected !== undefined) {
      if (index < expected.index && nowMs <= expected.nowMs) return undefined;
      const differs =
        index === expected.index && nowMs === expected.nowMs && state.digest !== expected.digest;
      if (differs && !restore(machine, expected)) return this.#error();
      this.#expected = undefined;
    }
    const record = `{"index":${index},"nowMs":${nowMs},"digest":${state.digest},"setup":${this.#setupText}}`;
    this.#file.write(`${record}\n${this.#recordState(state)}\n`);
    if (state.index !== this.#handlerIndex) this.#planSnapshot();
    this.#handlerIndex = state.index;
    return undefined;
  }

  /** Takes a snapshot soon after each command, because tools that restart a program on each edit do not close its node. */
  snapshotOften(node: ClusterNode<unknown>): void {
    this.#node = node;
  }

  /**
   * Lets nodes that close together for an edit stop at the same entry, so that none applies an old one with the new
   * code. The node stays for one round after it has everything, because the others need a quorum to catch up.
   */
  async awaitLastEntries(node: ClusterNode<unknown>): Promise<void> {
    let settledIndex: LogIndex | undefined;
    for (let round = 0; round < roundsMax && this.#node !== undefined && !this.#isClosed; round++) {
      await sleep(roundMs);
      const { lastIndex, leader } = node.status().engine;
      if (lastIndex === settledIndex || (leader === undefined && round > 1)) return;
      await node.barrier({ timeoutMs: roundMs }).then(
        () => {
          settledIndex = node.status().engine.appliedIndex;
        },
        () => undefined,
      );
    }
  }

  /** Takes a snapshot, unless the state comes from a replay that is not checked yet. */
  async snapshot(node: ClusterNode<unknown>): Promise<void> {
    if (this.#expected === undefined && !this.#isClosed) await node.takeSnapshot();
  }

  /** Ends the recording. Pass `true` if the state is known to be wrong, so that the next replay need not repeat it. */
  close(isStateWrong: boolean): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    clearTimeout(this.#timer);
    if (isStateWrong && this.#expected === undefined) this.#file.write('');
    this.#file.close();
  }

  #recordState(state: MachineState): string {
    if (this.#node === undefined) return '';
    const startMs = performance.now();
    if (startMs < this.#recordingMs) return '';
    let bytes = Buffer.alloc(0);
    for (const piece of state.snapshot()) {
      bytes = Buffer.concat([bytes, piece]);
      if (bytes.length <= recordedBytesMax) continue;
      this.#recordingMs = Number.POSITIVE_INFINITY;
      return '';
    }
    this.#recordingMs =
      Math.max(this.#recordingMs, startMs - recordingBurstMs) +
      recordingShare * (performance.now() - startMs);
    return bytes.toString('base64');
  }

  #planSnapshot(): void {
    const node = this.#node;
    if (node === undefined || this.#timer !== undefined) return;
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      const startMs = performance.now();
      void this.snapshot(node).then(() => {
        this.#pauseMs = Math.max(snapshotAfterMs, pauseFactor * (performance.now() - startMs));
      });
    }, this.#pauseMs).unref();
  }

  #changes(): readonly string[] {
    const before = this.#expected?.setup ?? this.#setup;
    return Object.keys(this.#setup).filter((part) => before[part] !== this.#setup[part]);
  }

  #error(): SynodError {
    const changes = this.#changes().map((part) => {
      const before = this.#expected?.setup[part];
      return typeof before === 'string' ? `${part} (${before} before)` : part;
    });
    const cause =
      changes.length > 0
        ? `Changed since the last start: ${changes.join(', ')}`
        : 'A function or value that a handler uses has changed, or a handler is not deterministic';
    const message =
      `replaying the log gave another state than the one that was acknowledged. ${cause}. No data was changed. ` +
      'Start the node as it was before and call node.close(), which makes a replay unnecessary, or pass the old machine ' +
      `as "previous". To accept the new state, delete ${this.#file.path}`;
    return new SynodError({ code: 'STATE_DIVERGED', message });
  }
}

/**
 * Returns what a replay in this process depends on.
 *
 * @throws PlainDataError when the initial state is not plain data.
 */
export function setupOf({ version, initial, commands, timers }: Machine<unknown, unknown>): Setup {
  const { locale, timeZone } = new Intl.DateTimeFormat().resolvedOptions();
  return {
    'the version': version,
    initial: digestOf(copyPlain(initial, 'initial')),
    'the handlers': digestOf([commands as object, timers].map((each) => Object.entries(each).join())),
    'Node.js': process.version,
    'the time zone': timeZone,
    'the locale': locale,
  };
}

/** Replaces the state with the recorded one. Returns `false` if there is none, or if it is damaged. */
function restore(machine: ReplicatedMachine, { state, digest }: ReplayRecord): boolean {
  try {
    const reader = machine.restore();
    reader.write(Buffer.from(state, 'base64'));
    reader.finish();
    return machine.digest() === digest;
  } catch {
    return false;
  }
}

/** Returns `undefined` if there is no record, or if a power failure has damaged it. */
function parseRecord(text: string): ReplayRecord | undefined {
  try {
    const [first = '', state = ''] = text.split('\n');
    const record: ReplayRecord = { ...JSON.parse(first), state };
    return typeof record.index === 'number' && Object.keys(record.setup).length > 0 ? record : undefined;
  } catch {
    return undefined;
  }
}

/** Returns a record that is kept in memory, in a map by node. */
export function memoryReplayFile(records: Map<string, string>, id: string): ReplayFile {
  return {
    path: 'the data of the node',
    text: records.get(id) ?? '',
    write: (text) => void records.set(id, text),
    close: () => undefined,
  };
}

/** Minimum size of a write. It covers the first line, and fits into one sector. */
const fileBytes = 384;

/**
 * Opens the record in a data directory. Writes are not synced and their errors are ignored: an older record is still
 * true, and checks the replay up to its entry.
 */
export function openReplayFile(directory: string): ReplayFile {
  const path = join(directory, 'replay.json');
  const descriptor = openSync(path, constants.O_RDWR | constants.O_CREAT, ownerOnly.file);
  return {
    path,
    text: readFileSync(descriptor, 'utf8'),
    write(text) {
      try {
        writeSync(descriptor, text.padEnd(fileBytes), 0);
      } catch {
        // The log reports a full or failing disk.
      }
    },
    // An error here would have no caller.
    close: () => close(descriptor, () => undefined),
  };
}
