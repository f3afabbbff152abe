/**
 * Replays a recording: creates each engine with the recorded options, steps the recorded inputs, and compares
 * fingerprints.
 */
import type { ConsensusEngine, Effects, EngineMessage, EngineStart, MessageCodec } from '../engine.js';
import type { Entry } from '../entry.js';
import { DecodeError, InvalidArgumentError } from '../errors.js';
import type { Fingerprint } from '../fingerprint.js';
import type { EngineKind, GroupId, NodeId } from '../ids.js';
import {
  type RecordedEnd,
  type RecordedInput,
  type RecordedOptions,
  type RecordedStart,
  readRecordedLine,
} from './recorded-line.js';
import type { EngineStep, RecordedPlace } from './step.js';

/** Options of a {@link RecordingReplay}. */
export interface ReplayOptions<Message extends EngineMessage> {
  /** The engines' codec. */
  readonly codec: MessageCodec<Message>;
  /**
   * Makes an engine.
   *
   * @param start - The recorded options that every engine has.
   * @param options - The engine's other recorded options.
   * @param kind - The protocol.
   */
  readonly createEngine: (
    start: EngineStart,
    options: RecordedOptions,
    kind: EngineKind,
  ) => ConsensusEngine<Message>;
  /**
   * Called with the effects that an engine returns during the replay.
   *
   * @param place - Time, node and process start.
   * @param effects - The effects.
   */
  readonly onEffects?: (place: RecordedPlace, effects: Effects<Message>) => void;
}

/** Result of replaying one engine of one process. */
export interface ReplayedEngine {
  /** The node. */
  readonly node: NodeId;
  /** Number of the process start. */
  readonly run: number;
  /** The group. */
  readonly group: GroupId;
  /** Number of recovered entries. */
  readonly entries: number;
  /** Number of replayed steps. */
  readonly steps: number;
  /** Number of compared fingerprints, including the last one. */
  readonly checks: number;
  /** Number of steps after the last compared fingerprint, whose result is unchecked. */
  readonly uncheckedSteps: number;
  /** How the recording ended; `undefined` when the process was killed. */
  readonly end: RecordedEnd | undefined;
  /** The engine's fingerprint after the replay; `undefined` when it threw. */
  readonly fingerprint: Fingerprint | undefined;
  /** Description of the first difference from the recording; `undefined` when there is none. */
  readonly difference: string | undefined;
}

/**
 * Replays a recording line by line. Engines may be interleaved, and lines may come from several files.
 *
 * @example
 * ```ts
 * const replay = new RecordingReplay({
 *   codec: raftMessageCodec,
 *   createEngine: (start, options) => createRaftEngine({ ...options, ...start }),
 * });
 * for (const line of lines) replay.line(line);
 * for (const { node, run, difference } of replay.runs()) console.log(node, run, difference ?? 'the same');
 * ```
 */
export class RecordingReplay<Message extends EngineMessage> {
  readonly #options: ReplayOptions<Message>;
  readonly #runs = new Map<string, EngineReplay<Message>>();

  /** @param options - Codec, engine factory and listener. */
  constructor(options: ReplayOptions<Message>) {
    this.#options = options;
  }

  /**
   * Processes the next line.
   *
   * @param text - The line, without its line break.
   * @throws DecodeError when the line is malformed or cannot follow the previous ones.
   */
  line(text: string): void {
    const line = readRecordedLine(text, this.#options.codec);
    const key = `${line.node} ${line.run}`;
    const known = this.#runs.get(key);
    if ('start' in line) {
      if (known !== undefined)
        throw new DecodeError(`process start ${line.run} of ${line.node} occurs twice in this recording`);
      this.#runs.set(key, new EngineReplay(line, line.start, this.#options));
      return;
    }
    if (known === undefined)
      throw new DecodeError(`the recording has no start line for process start ${line.run} of ${line.node}`);
    if ('recovered' in line) known.recovered(line.recovered);
    else if ('input' in line) known.step(line, line.input);
    else if ('check' in line) known.compare(line.check.steps, line.check.fingerprint);
    else known.end(line.end);
  }

  /** Returns the results of all engines, in the order of their starts. */
  runs(): readonly ReplayedEngine[] {
    return [...this.#runs.values()].map((run) => run.report());
  }
}

class EngineReplay<Message extends EngineMessage> {
  readonly #place: RecordedPlace;
  readonly #start: RecordedStart;
  readonly #options: ReplayOptions<Message>;
  readonly #entries: Entry[] = [];
  #engine: ConsensusEngine<Message> | undefined;
  #steps = 0;
  #checks = 0;
  #checkedSteps = 0;
  #end: RecordedEnd | undefined;
  #thrown: string | undefined;
  #difference: string | undefined;

  constructor(place: RecordedPlace, start: RecordedStart, options: ReplayOptions<Message>) {
    this.#place = place;
    this.#start = start;
    this.#options = options;
  }

  recovered(entry: Entry): void {
    if (this.#engine !== undefined || this.#entries.length >= this.#start.entries)
      throw new DecodeError(
        `${this.#name()} recovered ${this.#start.entries} entries, but the recording contains more`,
      );
    this.#entries.push(entry);
  }

  step(place: RecordedPlace, step: EngineStep<Message>): void {
    if (this.#end !== undefined) throw new DecodeError(`${this.#name()} has a step after its end`);
    if (this.#thrown !== undefined) return;
    this.#steps++;
    try {
      if (step.type !== 'takeEffects') return this.#made().step(step);
      const effects = this.#made().takeEffects();
      if (effects !== undefined) this.#options.onEffects?.(place, effects);
    } catch (error) {
      if (error instanceof DecodeError) throw error;
      // The engine refused this argument when it was recorded too; it changed nothing.
      if (error instanceof InvalidArgumentError) return;
      this.#thrown = error instanceof Error ? error.message : String(error);
    }
  }

  compare(steps: number, recorded: Fingerprint): void {
    if (this.#thrown !== undefined) {
      return this.#differs(
        `the replayed engine threw at step ${this.#steps}, the recorded one did not: ${this.#thrown}`,
      );
    }
    this.#checks++;
    this.#checkedSteps = this.#steps;
    if (steps !== this.#steps)
      return this.#differs(`the recording should have ${steps} steps here, but contains ${this.#steps}`);
    const now = this.#made().fingerprint();
    if (now !== recorded)
      this.#differs(`after ${steps} steps the fingerprint is ${now}, but the recorded one is ${recorded}`);
  }

  end(end: RecordedEnd): void {
    if (this.#end !== undefined) throw new DecodeError(`${this.#name()} ends twice in this recording`);
    this.#end = end;
    // If the recording reached its size limit before all recovered entries were written, there is no engine to replay.
    if (this.#engine === undefined && this.#entries.length < this.#start.entries) return;
    if (end.type !== 'failed') return this.compare(end.steps, end.fingerprint ?? '');
    this.#checks++;
    this.#checkedSteps = this.#steps;
    if (this.#thrown === undefined)
      this.#differs(`the recorded engine threw, the replayed one did not: ${end.reason}`);
    else if (!this.#thrown.startsWith(end.reason))
      this.#differs(`the replayed engine threw: ${this.#thrown}; the recorded one: ${end.reason}`);
  }

  report(): ReplayedEngine {
    if (this.#thrown !== undefined && this.#end === undefined)
      this.#differs(
        `the replayed engine threw at step ${this.#steps}, but the recording contains no failure: ${this.#thrown}`,
      );
    const isWhole = this.#entries.length === this.#start.entries;
    const { node, run } = this.#place;
    return {
      node,
      run,
      group: this.#start.group,
      entries: this.#entries.length,
      steps: this.#steps,
      checks: this.#checks,
      uncheckedSteps: this.#steps - this.#checkedSteps,
      end: this.#end,
      fingerprint: isWhole && this.#thrown === undefined ? this.#made().fingerprint() : undefined,
      difference: this.#difference,
    };
  }

  /** Creates the engine on first use, because its recovered entries follow its start line. */
  #made(): ConsensusEngine<Message> {
    if (this.#engine !== undefined) return this.#engine;
    const { engine: kind, options, discarded, snapshot, hardState } = this.#start;
    const { group, membership, seed, limits } = this.#start;
    if (this.#entries.length < this.#start.entries)
      throw new DecodeError(
        `${this.#name()} recovered ${this.#start.entries} entries, but the recording contains only ${this.#entries.length}`,
      );
    const recovered = {
      discarded,
      entries: this.#entries,
      ...(snapshot === undefined ? {} : { snapshot }),
      ...(hardState === undefined ? {} : { hardState }),
    };
    const start = {
      id: this.#place.node,
      group,
      membership,
      recovered,
      seed,
      ...(limits === undefined ? {} : { limits }),
    };
    this.#engine = this.#options.createEngine(start, options, kind);
    return this.#engine;
  }

  #differs(how: string): void {
    this.#difference ??= how;
  }

  #name(): string {
    return `process start ${this.#place.run} of ${this.#place.node}`;
  }
}

/**
 * Steps the recorded inputs of one engine into a new engine that was created with the same options. The new engine then
 * has the same state and fingerprint as the recorded one.
 *
 * @param engine - The engine.
 * @param inputs - The recorded steps of one process of the node, from the first on.
 */
export function replayInputs<Message extends EngineMessage>(
  engine: ConsensusEngine<Message>,
  inputs: Iterable<RecordedInput<Message>>,
): void {
  for (const { input } of inputs) {
    if (input.type === 'takeEffects') engine.takeEffects();
    else engine.step(input);
  }
}
