/**
 * Records a run in the format of `@synod/core/recording`, which real nodes also write: each engine's initial state
 * and all its inputs. A recording can be replayed without the simulator.
 */
import type { EngineMessage, NodeId, StateMachine } from '@synod/core';
import { EngineRecorder, type RecorderOptions } from '@synod/core/recording';
import { type RunReport, runScript } from './run-script.js';
import type { Script } from './script.js';
import type { EngineUnderTest, Subject } from './subject.js';

/** Destination of a recording, and the virtual time between its fingerprints. */
export type RecordingOptions = Pick<RecorderOptions<EngineMessage>, 'write' | 'checkEveryUs'>;

/**
 * Runs a script and records all engines for as long as they run.
 *
 * @param script - The script.
 * @param subject - Engine, state machine and clients.
 * @param recording - Destination of the recording.
 * @returns The report, which is the same as without a recording.
 *
 * @example
 * ```ts
 * const blocks: Uint8Array[] = [];
 * recordScript(drawScript(7), subject, { write: (block) => blocks.push(block) });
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
  const errors: unknown[] = [];
  let atUs = 0;
  const watched: EngineUnderTest<Message> = {
    ...engine,
    create: (start, settings, clocks) => {
      const node = start.id;
      const starts = (startsOf.get(node) ?? 0) + 1;
      startsOf.set(node, starts);
      recorders.get(node)?.end('the node was restarted');
      const recorder = new EngineRecorder(engine.create(start, settings, clocks), {
        ...recording,
        run: starts,
        codec: engine.codec,
        nowUs: () => atUs,
        onError: (error) => errors.push(error),
      });
      recorders.set(node, recorder);
      return recorder.engine;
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
  for (const recorder of recorders.values()) recorder.end('the simulation finished');
  if (errors.length > 0) throw errors[0];
  return report;
}
