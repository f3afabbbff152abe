/**
 * Records every step of a consensus engine without changing its behaviour. A recording also contains checkpoints and
 * fingerprints. A checkpoint is the engine's complete state, from which a replay can start. A fingerprint is a hash of
 * that state, with which a replay checks that it still matches the recording.
 */

import { parseFunctions, parseInteger, parseKnown } from '../checks/arguments.js';
import { parseText } from '../checks/text.js';
import { describeThrown } from '../describe-value.js';
import { type Bytes, ByteWriter } from '../encoding/bytes.js';
import {
  type ConsensusEngine,
  type Effects,
  type EngineInput,
  type EngineMessage,
  type MessageCodec,
  wrapEngine,
} from '../engine/engine.js';
import { InvalidArgumentError } from '../errors.js';
import type { LogIndex } from '../ids.js';
import { guarded } from '../output.js';
import { beginBlock, endBlock } from './blocks.js';
import { hashEffects, type RecordContent, RecordWriter } from './records.js';

/** Options of an {@link EngineRecorder}. */
export interface RecorderOptions<Message extends EngineMessage> {
  /** The engine's codec. */
  readonly codec: MessageCodec<Message>;
  /** Name of the cluster, by which `groupByCluster` separates recordings. Default: empty. */
  readonly cluster?: string | undefined;
  /** Run number, starting at 1. Use a higher number each time the node starts. Default 1. */
  readonly run?: number | undefined;
  /** Returns the time in microseconds. If the clock goes backwards, the highest time so far is recorded. */
  readonly nowUs: () => number;
  /**
   * Receives each block of the recording and may keep it. A replay can begin at any checkpoint, so the blocks before a
   * checkpoint can be deleted.
   */
  readonly write: (block: Bytes, isCheckpoint: boolean) => void;
  /**
   * Returns a hash of the state machine, which `findDivergence` compares between replicas. Called after each batch of
   * applied entries, so it must be cheap.
   */
  readonly stateHash?: (() => string) | undefined;
  /**
   * Minimum time between two fingerprints of the engine, in microseconds. The interval grows if computing fingerprints
   * would take more than 0.25 % of the elapsed time. No fingerprints are computed while the in-memory log exceeds
   * 8 MiB. With 0, every step gets a fingerprint regardless of the cost. Default 1 s.
   */
  readonly checkEveryUs?: number | undefined;
  /** Size of the in-memory log above which no checkpoint is written, not even the first one. Default: no limit. */
  readonly logBytesMax?: number | undefined;
  /** Like `logBytesMax`, but limits the number of entries. Default: no limit. */
  readonly logEntriesMax?: number | undefined;
  /** Called if a step cannot be encoded or a callback throws. The recording ends, and the engine continues. */
  readonly onError?: ((error: unknown) => void) | undefined;
}

/** Size at which a block is written without waiting for `flush`. */
const blockBytes = 256 * 1024;
/** Minimum interval between fingerprints, as a multiple of the time needed to compute one. */
const checkPauseFactor = 400;
/** Log size above which fingerprints are normally skipped, because computing one could delay heartbeats. */
const checkedLogBytesMax = 8 * 1024 * 1024;

/**
 * Records one engine. The recording begins with a checkpoint, so the engine may already be running.
 *
 * @example
 * ```ts
 * import { createRaftEngine, raftMessageCodec } from '@synod/raft';
 *
 * const blocks: Uint8Array[] = [];
 * const recorder = new EngineRecorder(createRaftEngine({ id: 'n1', members: ['n1'] }), {
 *   codec: raftMessageCodec,
 *   nowUs: () => Date.now() * 1000,
 *   write: (block) => blocks.push(block),
 * });
 * recorder.engine.step({ type: 'campaign' });
 * recorder.end('done');
 * ```
 */
export class EngineRecorder<Message extends EngineMessage> {
  /** A wrapper that records each step. Use it instead of the original engine. */
  readonly engine: ConsensusEngine<Message>;
  readonly #inner: ConsensusEngine<Message>;
  readonly #options: RecorderOptions<Message>;
  readonly #run: number;
  readonly #checkEveryUs: number;
  readonly #logBytesMax: number;
  readonly #logEntriesMax: number;
  readonly #startedUs: number;
  readonly #writer = new ByteWriter();
  /** Writes to the current block; `undefined` while there is none. */
  #records: RecordWriter<Message> | undefined;
  #sequence = 0;
  #steps = 0;
  #lastUs = 0;
  #nextCheckUs = 0;
  #installedIndex: LogIndex = 0;
  #hasEnded = false;

  /**
   * @param engine - An engine that has the method `checkpoint`.
   * @throws InvalidArgumentError when the engine does not support checkpoints or an option is invalid.
   */
  constructor(engine: ConsensusEngine<Message>, options: RecorderOptions<Message>) {
    parseKnown(options, 'options', [
      'codec',
      'cluster',
      'run',
      'nowUs',
      'write',
      'stateHash',
      'checkEveryUs',
      'logBytesMax',
      'logEntriesMax',
      'onError',
    ]);
    parseFunctions(engine, 'engine', ['checkpoint']);
    parseFunctions(options, 'options', ['nowUs', 'write']);
    parseFunctions(options.codec, 'codec', ['encode']);
    parseText(options.cluster ?? '', 'cluster');
    this.#inner = engine;
    this.#options = options;
    this.#run = parseInteger(options.run ?? 1, 'run', 1);
    this.#checkEveryUs = parseInteger(options.checkEveryUs ?? 1_000_000, 'checkEveryUs', 0);
    this.#logBytesMax = parseInteger(options.logBytesMax ?? Number.MAX_SAFE_INTEGER, 'logBytesMax', 0);
    this.#logEntriesMax = parseInteger(options.logEntriesMax ?? Number.MAX_SAFE_INTEGER, 'logEntriesMax', 0);
    this.#startedUs = parseInteger(this.#nowUs(), 'the result of nowUs', 0);
    this.#lastUs = this.#startedUs;
    this.engine = wrapEngine(engine, {
      step: (input) => this.#step(input),
      takeEffects: () => this.#takeEffects(),
    });
    this.checkpoint();
  }

  /**
   * Writes the engine's complete state. Time and size are proportional to the engine's in-memory log.
   *
   * @returns `false` if nothing was written because of the option `logBytesMax` or `logEntriesMax`.
   */
  checkpoint(): boolean {
    if (this.#hasTooManyEntries() || this.#logExceeds(this.#logBytesMax)) return false;
    this.#guarded(() => {
      this.#flush();
      const writer = new ByteWriter();
      this.#begin(writer, true);
      writer.raw(this.#inner.checkpoint?.() ?? new Uint8Array());
      endBlock(writer);
      this.#options.write(writer.take(), true);
      this.#check();
    });
    return true;
  }

  /** Adds a note that describes an event outside the engine. */
  note(text: string): void {
    this.#guarded(() => this.#add({ type: 'note', text }));
  }

  /** Writes the buffered records as one block. Call it regularly to limit what a crash loses. */
  flush(): void {
    this.#guarded(() => this.#flush());
  }

  /** Writes a final fingerprint and the reason for ending. Later steps are not recorded. */
  end(reason: string): void {
    this.#guarded(() => this.#check());
    this.#end(false, reason);
  }

  #step(input: EngineInput<Message>): void {
    this.#guarded(() => {
      this.#add({ type: 'step', input });
      const { stateHash } = this.#options;
      // Record no hash if the input reports that a snapshot was installed. The runtime may have restored a newer
      // snapshot than the engine asked for, so the hash could belong to a later index than `input.through`.
      if (input.type === 'applied' && input.through > this.#installedIndex && stateHash !== undefined)
        this.#add({ type: 'state', index: input.through, hash: stateHash() });
    });
    try {
      this.#inner.step(input);
    } catch (error) {
      this.#threw(error);
    }
    this.#checkIfDue();
  }

  #takeEffects(): Effects<Message> | undefined {
    const input = { type: 'takeEffects' } as const;
    let effects: Effects<Message> | undefined;
    try {
      effects = this.#inner.takeEffects();
    } catch (error) {
      this.#guarded(() => this.#add({ type: 'step', input }));
      this.#threw(error);
    }
    this.#guarded(() => this.#add({ type: 'step', input, effectsHash: hashEffects(effects) }));
    for (const { type, meta } of effects?.snapshots ?? [])
      if (type === 'install') this.#installedIndex = meta.index;
    this.#checkIfDue();
    return effects;
  }

  /** Rethrows an engine error. Also ends the recording, unless the engine only rejected an invalid argument. */
  #threw(error: unknown): never {
    if (!(error instanceof InvalidArgumentError)) this.#end(true, describeThrown(error));
    throw error;
  }

  #end(failed: boolean, reason: string): void {
    this.#guarded(() => this.#add({ type: 'end', failed, reason }));
    this.flush();
    this.#hasEnded = true;
  }

  #checkIfDue(): void {
    if (this.#lastUs >= this.#nextCheckUs) this.#guarded(() => this.#check());
  }

  #check(): void {
    const beganUs = this.#nowUs();
    if (this.#checkEveryUs === 0 || !this.#logExceeds(checkedLogBytesMax))
      this.#add({ type: 'check', fingerprint: this.#inner.fingerprint() });
    if (this.#checkEveryUs === 0) return;
    this.#nextCheckUs = beganUs + Math.max(this.#checkEveryUs, checkPauseFactor * (this.#nowUs() - beganUs));
  }

  #hasTooManyEntries(): boolean {
    if (this.#hasEnded || this.#options.logEntriesMax === undefined) return false;
    const { firstIndex, lastIndex } = this.#inner.status();
    return lastIndex - firstIndex + 1 > this.#logEntriesMax;
  }

  #logExceeds(bytes: number): boolean {
    return (this.#inner.logBytes?.() ?? 0) > bytes;
  }

  #add(record: RecordContent<Message>): void {
    if (this.#records === undefined) {
      this.#begin(this.#writer, false);
      this.#records = new RecordWriter(this.#writer, this.#options.codec);
    }
    const atUs = this.#nowUs();
    this.#records.write(record, atUs - this.#lastUs);
    this.#lastUs = atUs;
    if (record.type === 'step') this.#steps++;
    if (this.#writer.length >= blockBytes) this.#flush();
  }

  #begin(writer: ByteWriter, isCheckpoint: boolean): void {
    beginBlock(writer, {
      cluster: this.#options.cluster ?? '',
      node: this.#inner.id,
      engine: this.#inner.kind,
      run: this.#run,
      startedUs: this.#startedUs,
      sequence: this.#sequence++,
      steps: this.#steps,
      atUs: this.#lastUs,
      isCheckpoint,
    });
  }

  #flush(): void {
    if (this.#records === undefined) return;
    this.#records = undefined;
    const writer = this.#writer;
    endBlock(writer);
    // The buffer is reused, unless a large command has enlarged it.
    this.#options.write(writer.length > 2 * blockBytes ? writer.take() : writer.copy(), false);
  }

  #nowUs(): number {
    return Math.max(this.#lastUs, Math.round(this.#options.nowUs()));
  }

  /** Runs recorder code and catches its errors, so that they do not reach the engine's caller. */
  #guarded(work: () => void): void {
    if (this.#hasEnded) return;
    try {
      work();
    } catch (error) {
      this.#hasEnded = true;
      const report = guarded('onError of a recording', () => this.#options.onError?.(error));
      report();
    }
  }
}
