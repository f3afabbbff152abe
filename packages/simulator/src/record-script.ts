/**
 * Records a run in the format of `@synod/core/recording`, which real nodes also write: how each engine was created,
 * and all its inputs. A recording can be replayed without the simulator.
 */
import type { EngineMessage, NodeId, Random, StateMachine } from '@synod/core';
import { EngineRecorder, type RecordedOptions } from '@synod/core/recording';
import { type RunReport, runScript } from './run-script.js';
import type { Script } from './script.js';
import type { ClockGuarantee, EngineUnderTest, Subject } from './subject.js';

/** Destination and content of a recording. */
export interface RecordingOptions {
  /**
   * Writes a line.
   *
   * @param line - The line without a line break.
   */
  readonly write: (line: string) => void;
  /**
   * Returns the options with which `create` creates an engine, so that a replay can use the same ones. Default: none.
   *
   * @param settings - Random generator in the same state as for `create`.
   * @param clocks - The same value as for `create`.
   */
  readonly optionsOf?: (settings: Random, clocks: ClockGuarantee) => RecordedOptions;
}

/**
 * Runs a script and records all engines from each start to the next stop.
 *
 * @param script - The script.
 * @param subject - Engine, state machine and clients.
 * @param recording - Destination of the recording.
 * @returns The report, which is the same as without a recording.
 *
 * @example
 * ```ts
 * const lines: string[] = [];
 * recordScript(drawScript(7), subject, { write: (line) => lines.push(line) });
 * ```
 */
export function recordScript<
  Message extends EngineMessage,
  Machine extends StateMachine<Output>,
  Input,
  Output,
>(script: Script, subject: Subject<Message, Machine, Input, Output>, recording: RecordingOptions): RunReport {
  const { engine } = subject;
  const recorders = new Map<NodeId, EngineRecorder<Message>>();
  const startsOf = new Map<NodeId, number>();
  let atUs = 0;
  const watched: EngineUnderTest<Message> = {
    ...engine,
    create: (start, settings, clocks) => {
      const options = recording.optionsOf?.(settings.clone(), clocks) ?? {};
      const node = start.id;
      const starts = (startsOf.get(node) ?? 0) + 1;
      startsOf.set(node, starts);
      recorders.get(node)?.end('the process ended');
      const { codec } = engine;
      const recorder = new EngineRecorder({
        node,
        run: starts,
        codec,
        nowUs: () => atUs,
        write: recording.write,
      });
      recorders.set(node, recorder);
      return recorder.watch(engine.create(start, settings, clocks), start, options);
    },
  };
  const report = runScript(
    script,
    { ...subject, engine: watched },
    {
      onInput: (nowUs) => {
        atUs = nowUs;
      },
    },
  );
  for (const recorder of recorders.values()) recorder.end('the run ended');
  return report;
}
