/** Replays a recorded run, and compares the engine's effects and fingerprints (state hashes) with the recorded ones. */

import { parseKnown } from '../checks/arguments.js';
import { describeThrown } from '../describe-value.js';
import type { Fingerprint } from '../encoding/fingerprint.js';
import type { ConsensusEngine, Effects, EngineMessage, MessageCodec } from '../engine/engine.js';
import { InvalidArgumentError } from '../errors.js';
import type { RecordedRun } from './recorded-run.js';
import { hashEffects, type RunRecord } from './records.js';

/** Options of {@link replayRun}. */
export interface ReplayOptions<Message extends EngineMessage> {
  /** The engine's codec. */
  readonly codec: MessageCodec<Message>;
  /** Creates an engine from a checkpoint: `restoreRaftEngine` or `restoreMultiPaxosEngine`. */
  readonly restore: (checkpoint: Uint8Array) => ConsensusEngine<Message>;
  /** Called after each record has been replayed. `effects` is the result of a `takeEffects` step. */
  readonly onRecord?:
    | ((
        record: RunRecord<Message>,
        engine: ConsensusEngine<Message>,
        effects: Effects<Message> | undefined,
      ) => void)
    | undefined;
}

/** The first step at which a replay differs from the recording. */
export interface ReplayDifference {
  /** Number of the step. */
  readonly step: number;
  /** Recorded time, in microseconds. */
  readonly atUs: number;
  /** What differs. */
  readonly description: string;
}

/** Result of {@link replayRun}. */
export interface ReplayedRun {
  /** Number of the last replayed step. */
  readonly lastStep: number;
  /** Number of fingerprints that matched. */
  readonly checks: number;
  /** The last fingerprint that matched. */
  readonly fingerprint: Fingerprint | undefined;
  /** How the recording ended; `undefined` if the node was killed or still runs, or if later blocks are missing. */
  readonly end: { readonly failed: boolean; readonly reason: string } | undefined;
  /** The first difference, at which the replay stopped. */
  readonly difference: ReplayDifference | undefined;
}

/**
 * Restores an engine and repeats the steps of a run until the first difference. A difference in the effects is found at
 * the step that returns them. A difference that affects only the engine's internal state is found at the next
 * fingerprint.
 *
 * @param run - A run from `readRecording`.
 * @param options - The engine implementation to use for the replay.
 * @throws DecodeError when the checkpoint or a record cannot be decoded.
 *
 * @example
 * ```ts
 * import { raftMessageCodec, restoreRaftEngine } from '@synod/raft';
 *
 * declare const files: Uint8Array[];
 *
 * for (const run of readRecording(files)) {
 *   const { difference } = replayRun(run, { codec: raftMessageCodec, restore: restoreRaftEngine });
 *   console.log(run.node, difference ?? 'no difference');
 * }
 * ```
 */
export function replayRun<Message extends EngineMessage>(
  run: RecordedRun,
  options: ReplayOptions<Message>,
): ReplayedRun {
  const replay = replayRecords(run, options);
  for (let next = replay.next(); ; next = replay.next()) if (next.done) return next.value;
}

/** Like {@link replayRun}, but yields after each record, so that the caller can show progress or cancel. */
export function* replayRecords<Message extends EngineMessage>(
  run: RecordedRun,
  options: ReplayOptions<Message>,
): Generator<void, ReplayedRun> {
  parseKnown(options, 'options', ['codec', 'restore', 'onRecord']);
  if ([run?.records, options?.restore, options?.codec?.decode].some((each) => typeof each !== 'function'))
    throw new InvalidArgumentError(
      'replayRun needs a run from readRecording and the options codec and restore',
    );
  const engine = options.restore(run.checkpoint);
  let at = { step: run.firstStep - 1, atUs: 0 };
  let checks = 0;
  let matched: { readonly step: number; readonly fingerprint: Fingerprint } | undefined;
  let end: ReplayedRun['end'];
  let thrown: string | undefined;
  let description: string | undefined;
  for (const record of run.records(options.codec)) {
    // Once the replayed engine has thrown, replay no further steps. The loop continues only to find an `end` record,
    // which tells whether the recorded engine threw the same error.
    if (thrown !== undefined && (record.type === 'step' || record.type === 'check')) break;
    at = record;
    let effects: Effects<Message> | undefined;
    try {
      if (record.type === 'step' && record.input.type !== 'takeEffects') engine.step(record.input);
      else if (record.type === 'step') {
        effects = engine.takeEffects();
        if (hashEffects(effects) !== record.effectsHash)
          description = 'the engine returned effects that differ from the recorded ones';
      } else if (record.type === 'check') {
        description = compareFingerprints(engine.fingerprint(), record.fingerprint, matched?.step);
        if (description === undefined) {
          matched = record;
          checks = checks + 1;
        }
      } else if (record.type === 'end') end = { failed: record.failed, reason: record.reason };
    } catch (error) {
      // The replay continues after an `InvalidArgumentError`, because a rejected input leaves the engine unchanged.
      if (!(error instanceof InvalidArgumentError)) thrown = describeThrown(error).toWellFormed();
    }
    options.onRecord?.(record, engine, effects);
    if (description !== undefined) break;
    yield;
  }
  description ??= compareErrors(thrown, end?.failed === true ? end.reason : undefined);
  const difference = description === undefined ? undefined : { step: at.step, atUs: at.atUs, description };
  return { lastStep: at.step, checks, fingerprint: matched?.fingerprint, end, difference };
}

function compareFingerprints(replayed: string, recorded: string, matchedStep?: number): string | undefined {
  if (replayed === recorded) return undefined;
  const since = matchedStep === undefined ? '' : `; they last matched after step ${matchedStep}`;
  return `the fingerprint is ${replayed}, but the recorded one is ${recorded}${since}`;
}

function compareErrors(replayed: string | undefined, recorded: string | undefined): string | undefined {
  if (replayed === recorded) return undefined;
  const outcome = (message?: string) => (message === undefined ? 'did not throw' : `threw "${message}"`);
  return `the engine ${outcome(replayed)}, but the recorded engine ${outcome(recorded)}`;
}
