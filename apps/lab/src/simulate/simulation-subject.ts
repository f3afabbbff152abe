/** The systems under test ("subjects") of fault injection runs, for all engines. */
import type { EngineMessage } from '@synod/core';

import {
  type EngineUnderTest,
  type RegisterAnswer,
  type RegisterMachine,
  type RegisterRequest,
  registerWorkload,
  type Subject,
} from '@synod/simulator';
import { HistoryChecker } from './history-checker.js';

/** Engines that support fault injection runs. */
export const engineNames = ['raft', 'paxos'] as const;

/** Name of an engine. */
export type EngineName = (typeof engineNames)[number];

/** An engine with the register state machine. */
export interface SimulationSubject<Message extends EngineMessage = EngineMessage>
  extends Subject<Message, RegisterMachine, RegisterRequest, RegisterAnswer> {
  /** Checks the history of every run. */
  readonly historyChecker: HistoryChecker;
}

/** The situations that cannot occur, by engine. A situation is an event that the simulator counts as coverage. */
export const impossibleSituations: Readonly<Record<EngineName, readonly string[]>> = {
  raft: [],
  // Paxos overwrites a slot instead of truncating the log, has no consistency check on the previous entry, and does not
  // use joint consensus.
  paxos: [
    'log truncated',
    'append refused',
    'joint membership',
    'joint membership ended',
    'membership change rolled back',
    'snapshot requested',
  ],
};

/**
 * Returns lease options that are safe for a given clock drift, or no lease if none would be safe. The margin has two
 * extra ticks, because both sides count only whole ticks.
 *
 * @param electionTicks - The engine's election timeout in ticks.
 * @param clockDriftMax - Maximum clock drift as a fraction of the time; `undefined` when drift is unlimited.
 */
export function leaseWithin(
  electionTicks: number,
  clockDriftMax: number | undefined,
): { readonly lease?: { readonly driftTicks: number } } {
  if (clockDriftMax === undefined) return {};
  const driftTicks = Math.ceil(electionTicks * clockDriftMax) + 2;
  return driftTicks < electionTicks ? { lease: { driftTicks } } : {};
}

/** Returns an engine together with the register state machine and a checker for its histories. */
export function registerSubject<Message extends EngineMessage>(
  engine: EngineUnderTest<Message>,
): SimulationSubject<Message> {
  const historyChecker = new HistoryChecker();
  return {
    engine,
    workload: { ...registerWorkload(), checkHistory: (history) => historyChecker.check(history) },
    historyChecker,
  };
}

/** Wraps a decoder so that it decodes each byte array only once. */
export function memoize<Value>(decode: (bytes: Uint8Array) => Value): (bytes: Uint8Array) => Value {
  const values = new WeakMap<Uint8Array, Value>();
  return (bytes) => {
    const known = values.get(bytes);
    if (known !== undefined) return known;
    const value = decode(bytes);
    values.set(bytes, value);
    return value;
  };
}
