/** Explains why the history of one key is not linearizable: what was read, what was expected, and why. */
import {
  type CheckResult,
  checkHistory,
  type Operation,
  type RegisterInput,
  type RegisterValue,
  register,
} from '@synod/linearizability';
import { formatLatency } from '../formatting.js';

/** A read or a write of a test client, with the node that answered it. */
export type ClientOperation = Operation<RegisterInput, RegisterValue> & {
  readonly node?: string | undefined;
};

/** A read that no order of the operations explains. */
export interface Violation {
  readonly read: string;
  readonly expected: string;
  readonly why: string;
  /** The check that has found it. */
  readonly result: CheckResult<RegisterInput, RegisterValue>;
}

/** Limits each check, so that the page stays responsive. */
export const stepsMax = 50_000;

/** Explains the failure of a check; `undefined` if it has none. Each write must have a value of its own. */
export function explainViolation(key: string, result: Violation['result']): Violation | undefined {
  if (result.failure === undefined) return undefined;
  const read: ClientOperation = result.failure.operation;
  const { operations } = result.failure.partition;
  const allowed = allowedValues(read, operations);
  return {
    read: `${read.node ?? 'A node'} answered ${quote(read.output)} for ${key}, which no order of the operations explains.`,
    expected: describeAllowed(allowed, operations),
    why: reasonOf(read, operations, allowed),
    result,
  };
}

/** Tries each value as the answer of the read, in the history as it was when that answer arrived. */
function allowedValues(read: ClientOperation, operations: readonly ClientOperation[]): RegisterValue[] {
  const others = operations.filter(
    (each) =>
      each !== read && (each.input.type === 'write' ? each.calledAt : each.returnedAt) <= read.returnedAt,
  );
  return [null, ...others.filter(({ input }) => input.type === 'write').map(valueIn)].filter(
    (output) =>
      checkHistory(register(), [...others, { ...read, output }], { stepsMax }).verdict === 'linearizable',
  );
}

function describeAllowed(allowed: readonly RegisterValue[], operations: readonly ClientOperation[]): string {
  const isCertain = (value: RegisterValue) =>
    value === null || operations.some((each) => valueIn(each) === value && Number.isFinite(each.returnedAt));
  const list = (values: readonly RegisterValue[]) => values.map(quote).join(' or ');
  const open = list(allowed.filter((value) => !isCertain(value)));
  const choices = [list(allowed.filter(isCertain)), open && `the value of an unconfirmed write (${open})`];
  return `${choices.filter(Boolean).join(', or ') || 'Another value'}.`;
}

function reasonOf(
  read: ClientOperation,
  operations: readonly ClientOperation[],
  allowed: readonly RegisterValue[],
): string {
  const isWritten = operations.some((each) => each.input.type === 'write' && valueIn(each) === read.output);
  if (read.output !== null && !isWritten)
    return `No write of ${quote(read.output)} was sent, or the cluster has reported that it had no effect.`;
  const [witness] = operations
    .filter((each) => each.returnedAt < read.calledAt && allowed.includes(valueIn(each)))
    .sort((left, right) => left.returnedAt - right.returnedAt);
  if (witness === undefined) return 'Other reads have seen the writes in an order that rules this value out.';
  const value = quote(valueIn(witness));
  const fact =
    witness.input.type === 'write' ? `the write of ${value} was confirmed` : `another read returned ${value}`;
  return `The read is stale: ${fact} ${formatLatency(read.calledAt - witness.returnedAt)} before it began. A linearizable read never returns an older value.`;
}

function valueIn({ input, output = null }: ClientOperation): RegisterValue {
  return input.type === 'write' ? input.value : output;
}

function quote(value: RegisterValue | undefined): string {
  return `"${value ?? 'not found'}"`;
}
