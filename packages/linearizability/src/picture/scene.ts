/**
 * Content of a picture: some operations of one partition, the longest linearization that was found, its states, and the
 * place where it fails.
 */
import { describeContent } from '@synod/core/toolkit';
import type { CheckResult, Failure, PartitionReport, Verdict } from '../check-result.js';
import type { AnyOperation } from '../history.js';
import type { AnyModel } from '../model.js';

/** An operation in a picture. */
export interface DrawnOperation {
  readonly process: string;
  readonly label: string;
  readonly calledAt: number;
  readonly returnedAt: number;
  /** Position in the linearization, from 1; `undefined` if the operation is not in the linearization. */
  readonly place: number | undefined;
  /** State after the operation, if it is in the linearization. */
  readonly stateAfter: string | undefined;
  /** Whether linearization fails at this operation. */
  readonly fails: boolean;
}

/** Content of a picture before its layout. */
export interface Scene {
  readonly verdict: Verdict;
  /** Name of the partition; `undefined` if the model has no partitions. */
  readonly partition: string | undefined;
  /** Operations in the order of their calls. */
  readonly operations: readonly DrawnOperation[];
  /** State before the first drawn operation of the linearization. */
  readonly stateBefore: string;
  /** Number of operations that are not drawn because of the limit. */
  readonly left: number;
  /** Sentence below the headline. */
  readonly summary: string;
  /** Findings about the failure, one sentence each. */
  readonly findings: readonly string[];
}

/** Of the operations that were called after the failing one, at most this many are drawn. */
const laterOperationsMax = 20;

/** Selects the part of a partition to draw. */
export function sceneOf(
  model: AnyModel,
  result: CheckResult<unknown, unknown>,
  partition: PartitionReport<unknown, unknown>,
  operationsMax: number,
): Scene {
  const failure = result.failure?.partition === partition ? result.failure : undefined;
  const drawn = chooseOperations(partition, failure, operationsMax);
  const replay = replayOrder(model, partition.linearization, new Set(drawn));
  const operations = drawn.map((operation) => ({
    process: String(operation.process),
    label: describeOperation(model, operation),
    calledAt: operation.calledAt,
    returnedAt: operation.returnedAt,
    place: replay.steps.get(operation)?.place,
    stateAfter: replay.steps.get(operation)?.stateAfter,
    fails: operation === failure?.operation,
  }));
  return {
    verdict: partition.verdict,
    partition: partition.key === undefined ? undefined : String(partition.key),
    operations,
    stateBefore: replay.stateBefore,
    left: partition.operations.length - drawn.length,
    summary: summaryOf(result, partition),
    findings: failure === undefined ? [] : findingsOf(model, failure, replay.last),
  };
}

/**
 * Returns all operations, in the order of their calls. If there are too many, returns only those around the failure.
 */
function chooseOperations(
  { operations, linearization }: PartitionReport<unknown, unknown>,
  failure: Failure<unknown, unknown> | undefined,
  operationsMax: number,
): AnyOperation[] {
  const byCall = [...operations].sort((one, other) => one.calledAt - other.calledAt);
  if (byCall.length <= operationsMax) return byCall;
  const centre = failure?.operation.returnedAt ?? Number.POSITIVE_INFINITY;
  const called = byCall.filter(({ calledAt }) => calledAt <= centre).length;
  const last = Math.min(byCall.length, called + Math.min(laterOperationsMax, operationsMax >> 2));
  const first = Math.max(0, last - operationsMax);
  const chosen = new Set(byCall.slice(first, last));
  // Add the operations that were called earlier, but took effect within the drawn part of the linearization.
  const firstDrawn = linearization.findIndex((operation) => chosen.has(operation));
  const ordered = firstDrawn < 0 ? [] : linearization.slice(firstDrawn);
  for (const operation of [...ordered, ...(failure === undefined ? [] : [failure.operation])])
    chosen.add(operation);
  return byCall.filter((operation) => chosen.has(operation));
}

/** Executes the linearization with the model again, to get the states around the drawn operations. */
function replayOrder(model: AnyModel, order: readonly AnyOperation[], drawn: ReadonlySet<AnyOperation>) {
  const steps = new Map<AnyOperation, Pick<DrawnOperation, 'place' | 'stateAfter'>>();
  let state = model.init();
  let before = state;
  for (const [position, operation] of order.entries()) {
    const step = model.step(state, operation.input, operation.output);
    if (step.ok) state = step.state;
    if (drawn.has(operation)) {
      steps.set(operation, { place: position + 1, stateAfter: describeState(model, state) });
    } else if (steps.size === 0) before = state;
  }
  return { steps, stateBefore: describeState(model, before), last: state };
}

function summaryOf(
  { stepsTaken, partitions, limit }: CheckResult<unknown, unknown>,
  { operations, linearization }: PartitionReport<unknown, unknown>,
): string {
  const parts = partitions.length === 1 ? 'one partition' : `${partitions.length} partitions`;
  const ended = limit === undefined ? '' : ` The check stopped at its limit for ${limit}.`;
  return (
    `${operations.length} operations, ${linearization.length} of them in the longest valid order that was found. ` +
    `The check covered ${parts} and tried ${stepsTaken} steps.${ended}`
  );
}

function findingsOf(
  model: AnyModel,
  { operation, partition, isFirst }: Failure<unknown, unknown>,
  state: unknown,
): string[] {
  const inOrder = new Set(partition.linearization);
  const waiting = partition.operations.filter(
    (other) => !inOrder.has(other) && other !== operation && other.calledAt <= operation.returnedAt,
  );
  const findings = [
    `Process ${operation.process} was answered “${describeOperation(model, operation)}”. ${isFirst ? 'All' : 'At least all'} ` +
      'earlier answers can be explained, but no order explains this answer as well.',
    `The numbered order ends in the state ${describeState(model, state)}. In this state, the answer ` +
      `${model.step(state, operation.input, operation.output).ok ? 'would be possible, but it came too late.' : 'is not possible.'}`,
  ];
  for (const other of waiting.slice(-laterOperationsMax)) {
    const fits = model.step(state, other.input, other.output).ok;
    findings.push(
      `“${describeOperation(model, other)}” of process ${other.process} ` +
        `${fits ? 'could be next, but the answer is still not explained' : 'is not possible in that state either'}.`,
    );
  }
  return findings;
}

function describeOperation(model: AnyModel, { input, output }: AnyOperation): string {
  if (model.describeOperation !== undefined) return model.describeOperation(input, output);
  return output === undefined
    ? describeContent(input)
    : `${describeContent(input)}: ${describeContent(output)}`;
}

function describeState(model: AnyModel, state: unknown): string {
  return model.describeState === undefined ? describeContent(state) : model.describeState(state);
}
