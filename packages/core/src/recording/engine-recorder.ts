/** Records every input of an engine from its creation on, without changing the engine's behaviour. */
import type {
  ConsensusEngine,
  Effects,
  EngineInput,
  EngineMessage,
  EngineStart,
  MessageCodec,
} from '../engine.js';
import { InvalidArgumentError, InvariantViolation, invariant } from '../errors.js';
import { type NodeId, parseInteger } from '../ids.js';
import {
  type RecordedEnd,
  type RecordedLine,
  type RecordedOptions,
  type RecordedStart,
  writeRecordedLine,
} from './recorded-line.js';
import type { EngineStep } from './step.js';

/** Options of an {@link EngineRecorder}. */
export interface RecorderOptions<Message extends EngineMessage> {
  /** The engine's node. */
  readonly node: NodeId;
  /** Number of the process start, from 1. In one recording, each start of a node needs a different number. */
  readonly run: number;
  /** The engine's codec. */
  readonly codec: MessageCodec<Message>;
  /** Returns the time in microseconds. If several nodes share a clock, their recordings can be compared by time. */
  readonly nowUs: () => number;
  /**
   * Receives each line, without its line break. Must not throw.
   *
   * @param line - The line.
   */
  readonly write: (line: string) => void;
  /** Maximum size of the recording in bytes; it ends before it would exceed this. Default: unlimited. */
  readonly bytesMax?: number;
  /**
   * Minimum time between two fingerprints, in microseconds. Computing them is also limited to one percent of
   * the running time. Default 1 s.
   */
  readonly checkEveryUs?: number;
  /**
   * Called when the recording has ended.
   *
   * @param end - How it ended.
   */
  readonly onEnd?: (end: RecordedEnd) => void;
}

/** Bytes reserved for the last line, which says how the recording ended. */
const endBytes = 600;
const reasonCharactersMax = 200;

/**
 * Records one engine from its creation until the process ends. A recording has no gaps: it is either complete or says
 * where it stopped.
 *
 * @example
 * ```ts
 * const lines: string[] = [];
 * const recorder = new EngineRecorder({ node: 'n1', run: 1, codec: raftMessageCodec, nowUs, write: (line) => lines.push(line) });
 * const engine = recorder.watch(createRaftEngine({ ...start, ...limits }), start, limits);
 * // use `engine` instead of the original one, then:
 * recorder.end('closed');
 * ```
 */
export class EngineRecorder<Message extends EngineMessage> {
  readonly #options: RecorderOptions<Message>;
  readonly #bytesMax: number;
  readonly #checkEveryUs: number;
  #engine: ConsensusEngine<Message> | undefined;
  #bytes = 0;
  #steps = 0;
  #checkedSteps = 0;
  #nextCheckUs = 0;
  #hasEnded = false;

  /**
   * @param options - Node, codec and destination of the recording.
   * @throws InvalidArgumentError when an option is out of range.
   */
  constructor(options: RecorderOptions<Message>) {
    this.#options = options;
    parseInteger(options.run, 'run', 1);
    this.#bytesMax = parseInteger(options.bytesMax ?? Number.MAX_SAFE_INTEGER, 'bytesMax', 4_096);
    this.#checkEveryUs = parseInteger(options.checkEveryUs ?? 1_000_000, 'checkEveryUs', 0);
  }

  /** Number of steps recorded so far. */
  get steps(): number {
    return this.#steps;
  }

  /** Number of bytes written so far, including line breaks. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether the recording has ended. */
  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /**
   * Starts the recording.
   *
   * @param engine - A newly created engine that has processed no input yet.
   * @param start - The options that every engine has, as given to this one.
   * @param options - The engine's other options, which a replay needs.
   * @returns A recording wrapper with the same behaviour: use it instead of `engine`.
   */
  watch(
    engine: ConsensusEngine<Message>,
    start: EngineStart,
    options: RecordedOptions,
  ): ConsensusEngine<Message> {
    invariant(this.#engine === undefined, 'a recorder records one engine');
    this.#engine = engine;
    const { group, membership, seed, recovered, limits } = start;
    const { discarded, snapshot, hardState, entries } = recovered;
    const begin: RecordedStart = {
      format: 2,
      engine: engine.kind,
      group,
      membership,
      seed,
      ...(limits === undefined ? {} : { limits }),
      options,
      discarded,
      ...(snapshot === undefined ? {} : { snapshot }),
      ...(hardState === undefined ? {} : { hardState }),
      entries: entries.length,
    };
    this.#put({ ...this.#place(), start: begin });
    for (const entry of entries) this.#put({ ...this.#place(), recovered: entry });
    this.#nextCheckUs = this.#options.nowUs() + this.#checkEveryUs;
    return {
      kind: engine.kind,
      id: engine.id,
      group: engine.group,
      step: (input: EngineInput<Message>) => {
        this.#record(input);
        this.#run(() => engine.step(input));
      },
      takeEffects: (): Effects<Message> | undefined => {
        this.#record({ type: 'takeEffects' });
        return this.#run(() => engine.takeEffects());
      },
      status: () => engine.status(),
      clone: () => engine.clone(),
      fingerprint: (view) => engine.fingerprint(view),
    };
  }

  /**
   * Ends the recording with the engine's fingerprint. Later steps are not recorded.
   *
   * @param reason - Reason, for people.
   */
  end(reason: string): void {
    this.#end('closed', reason);
  }

  #record(step: EngineStep<Message>): void {
    if (this.#hasEnded) return;
    const place = this.#place();
    if (place.atUs >= this.#nextCheckUs) this.#check();
    if (this.#put({ ...place, input: step })) this.#steps++;
  }

  /**
   * An exception stops the node, so it ends the recording, and a replay must reproduce it. An `InvalidArgumentError` is
   * different: it changes nothing, and the recording continues.
   */
  #run<Value>(run: () => Value): Value {
    try {
      return run();
    } catch (error) {
      if (!(error instanceof InvalidArgumentError))
        this.#end('failed', error instanceof Error ? error.message : String(error));
      throw error;
    }
  }

  #check(): void {
    const { nowUs } = this.#options;
    const beganUs = nowUs();
    if (this.#steps > this.#checkedSteps) {
      this.#put({ ...this.#place(), check: { steps: this.#steps, fingerprint: this.#fingerprint() } });
      this.#checkedSteps = this.#steps;
    }
    const endedUs = nowUs();
    this.#nextCheckUs = endedUs + Math.max(this.#checkEveryUs, 100 * (endedUs - beganUs));
  }

  #end(type: RecordedEnd['type'], why: string): void {
    if (this.#hasEnded || this.#engine === undefined) return;
    this.#hasEnded = true;
    const reason = why.slice(0, reasonCharactersMax);
    const steps = this.#steps;
    const end: RecordedEnd =
      type === 'failed' ? { type, reason, steps } : { type, reason, steps, fingerprint: this.#fingerprint() };
    this.#write(writeRecordedLine({ ...this.#place(), end }, this.#options.codec));
    this.#options.onEnd?.(end);
  }

  #fingerprint(): string {
    if (this.#engine === undefined)
      throw new InvariantViolation('the recorder has an engine before the first step');
    return this.#engine.fingerprint();
  }

  #place() {
    const { node, run, nowUs } = this.#options;
    return { atUs: nowUs(), node, run };
  }

  /** Writes a line. If the recording would exceed its maximum size, ends it instead and returns false. */
  #put(line: RecordedLine<Message>): boolean {
    if (this.#hasEnded) return false;
    const text = writeRecordedLine(line, this.#options.codec);
    if (this.#bytes + text.length + 1 + endBytes > this.#bytesMax) {
      this.#end('full', `the recording has reached its limit of ${this.#bytesMax} bytes`);
      return false;
    }
    this.#write(text);
    return true;
  }

  #write(text: string): void {
    this.#bytes += text.length + 1;
    this.#options.write(text);
  }
}
