/**
 * A trace: the steps of all nodes in one sequence, from recordings or from the playground. In most steps, one node's
 * consensus engine handles a batch of inputs, such as messages and ticks. Each step keeps the resulting state of its
 * node, so the viewer can go to any step without running an engine again.
 */
import type {
  EngineEvent,
  EngineInput,
  EngineKind,
  EngineStatus,
  Entry,
  LogIndex,
  NodeId,
} from '@synod/core';
import type { ComponentChildren } from 'preact';
import type { DisplayedState } from '../components/marks.js';
import type { Message } from './protocols.js';

/** State of a node after a step. */
export interface NodeState
  extends Pick<
    EngineStatus,
    'term' | 'leader' | 'commitIndex' | 'appliedIndex' | 'firstIndex' | 'lastIndex' | 'explanation'
  > {
  readonly role: DisplayedState;
}

/** Ways to change a run at the current step. Only the playground has them. */
export interface Editor {
  isCut(a: NodeId, b: NodeId): boolean;
  toggleLink(a: NodeId, b: NodeId): void;
  changeMessage(type: 'drop' | 'delay', flight: Flight): void;
  nodeButtons(node: NodeId): ComponentChildren;
}

/** A trace, and the step that is shown. */
export interface View {
  readonly trace: Trace;
  readonly step: Step;
  /** Shows another step. Does nothing for `undefined`. */
  readonly go: (step: Step | undefined) => void;
  readonly editor?: Editor;
}

/** The fields of a node's state for which the viewer shows changes. */
export const fields = ['role', 'term', 'leader', 'commitIndex', 'appliedIndex', 'lastIndex'] as const;

/** One of {@link fields}. */
export type Field = (typeof fields)[number];

/** One message between two nodes. */
export interface Flight {
  readonly message: Message;
  /** The step that sent the message; `undefined` if that step was not recorded. */
  sent: Step | undefined;
  received: Step | undefined;
  /** If the message was never received, the last step at which it was still in flight. Default: `sent`. */
  lastSeen?: Step | undefined;
  /** Time at which the message is due to arrive, if known. */
  dueUs?: number;
}

/** Why a step is important. */
export type Mark = 'leader' | 'election' | 'fault' | 'note';

/** A batch of inputs of one node, with their effects. */
export interface Step {
  readonly node: NodeId;
  /** Index in {@link Trace.steps}. */
  position: number;
  atUs: number;
  /** Sequence number of this step's last input in the node's recording. `synod replay` prints the same numbers. */
  readonly recordedStep: number | undefined;
  readonly state: NodeState;
  /** Types of the inputs other than messages. */
  readonly inputs: readonly EngineInput<Message>['type'][];
  readonly received: readonly Flight[];
  readonly sent: readonly Flight[];
  readonly events: readonly EngineEvent[];
  readonly saved: readonly Entry[];
  /** What happened besides `events`, as phrases that follow the node's name, such as "restarts from its disk". */
  readonly notes: readonly string[];
  readonly mark: Mark | undefined;
  /** If a recorded step completes a disk write and sends messages, the earlier step that requested the write. */
  readonly cause?: Step | undefined;
}

/** The steps of all nodes. No message is received before it is sent. */
export interface Trace {
  readonly engine: EngineKind;
  readonly steps: readonly Step[];
  /** The steps of each node, with the nodes sorted by id. */
  readonly byNode: ReadonlyMap<NodeId, readonly Step[]>;
  readonly marked: readonly Step[];
  readonly flights: readonly Flight[];
  /** Replaces the hexadecimal ids of etcd members in a text by their names. */
  readonly named: (text: string) => string;
}

/** Creates a trace from steps that are already in order, and sets the `position` of each step. */
export function createTrace(
  engine: EngineKind,
  steps: readonly Step[],
  names?: ReadonlyMap<NodeId, string>,
): Trace {
  const nodes = [...new Set(steps.map(({ node }) => node))].sort();
  for (const [position, step] of steps.entries()) step.position = position;
  return {
    engine,
    steps,
    byNode: new Map(nodes.map((id) => [id, steps.filter(({ node }) => node === id)])),
    marked: steps.filter(({ mark }) => mark !== undefined),
    flights: steps.flatMap(({ sent }) => sent),
    named: (text) => text.replace(/\b[0-9a-f]{16}\b/g, (id) => names?.get(id) ?? id),
  };
}

/** Returns the index of the last step at or before `position`, or -1 if there is none. `steps` must be sorted. */
export function indexAt(steps: readonly Step[], position: number): number {
  let low = 0;
  let high = steps.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((steps[middle]?.position ?? 0) <= position) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

/** Returns the last step before `position` and the first one after it. `steps` must be sorted. */
export function stepsAround(
  steps: readonly Step[],
  position: number,
): Record<'previous' | 'next', Step | undefined> {
  return { previous: steps[indexAt(steps, position - 1)], next: steps[indexAt(steps, position) + 1] };
}

/** Returns the state of a node at a position, or `undefined` before its first step. */
export function stateAt(trace: Trace, node: NodeId, position: number): NodeState | undefined {
  const steps = trace.byNode.get(node) ?? [];
  return steps[indexAt(steps, position)]?.state;
}

/**
 * Returns the last step before `position` at which the node's `field` changed. If it never changed, returns the node's
 * first step.
 */
export function lastChange(trace: Trace, node: NodeId, field: Field, position: number): Step | undefined {
  const steps = trace.byNode.get(node) ?? [];
  let index = indexAt(steps, position - 1);
  while (index > 0 && steps[index]?.state[field] === steps[index - 1]?.state[field]) index--;
  return steps[index];
}

/** An entry of a log, and the step that stored it. */
export interface StoredEntry {
  readonly entry: Entry;
  readonly step: Step;
}

/**
 * Returns the entries `from` to `through` of a node's log, as they were after the step at `position`. Entries that were
 * stored before the trace began are missing.
 */
export function logAt(
  trace: Trace,
  node: NodeId,
  position: number,
  from: LogIndex,
  through: LogIndex,
): ReadonlyMap<LogIndex, StoredEntry> {
  const steps = trace.byNode.get(node) ?? [];
  const log = new Map<LogIndex, StoredEntry>();
  let index = indexAt(steps, position);
  const first = Math.max(from, steps[index]?.state.firstIndex ?? 1);
  const last = Math.min(through, steps[index]?.state.lastIndex ?? 0);
  for (let step = steps[index]; step !== undefined && log.size <= last - first; step = steps[--index]) {
    for (const entry of step.saved) {
      if (entry.index >= first && entry.index <= last && !log.has(entry.index))
        log.set(entry.index, { entry, step });
    }
  }
  return log;
}

/** Returns the messages that are in flight after the step at a position, oldest first. */
export function flightsAt(trace: Trace, position: number): readonly Flight[] {
  return trace.flights.filter(({ sent, received, lastSeen }) => {
    if (sent === undefined || sent.position > position) return false;
    return received === undefined ? position <= (lastSeen ?? sent).position : position < received.position;
  });
}
