/**
 * Jepsen's log of a register test, with one event per line: the logger, then process, type, function and value, such as
 * `INFO  jepsen.util - 3 :invoke :cas [2 4]`. The event types have the same meaning as in Jepsen:
 * - `:ok`: the operation was answered.
 * - `:fail`: the operation definitely did not happen.
 * - `:info`: the operation may have happened or may still happen.
 */
import { DecodeError } from '@synod/core';
import {
  type CallId,
  type CompareAndSetRegisterInput,
  History,
  type Operation,
  type RegisterValue,
} from '@synod/linearizability';
import { symbolValue } from './key-value-log.js';

interface Waiting {
  readonly call: CallId;
  readonly input: CompareAndSetRegisterInput;
}

const eventLine = /\bjepsen\.util\s+-\s+(\S+)\s+:(\w+)\s+:([\w-]+)(?:\s+(.*\S))?\s*$/;

/** Returns whether a text contains an event of a Jepsen log. */
export function isJepsenLog(text: string): boolean {
  return text.split('\n').some((line) => eventLine.test(line));
}

/**
 * Reads the history of a register from a Jepsen log. The line number is used as the time. Events of the nemesis and
 * lines without an event are ignored.
 *
 * @param text - The log.
 * @returns The history; a failed compare-and-set counts as answered, and a read that timed out has an unknown outcome.
 * @throws DecodeError when an event is invalid. The message gives the line number.
 */
export function parseJepsenLog(
  text: string,
): readonly Operation<CompareAndSetRegisterInput, RegisterValue>[] {
  const history = new History<CompareAndSetRegisterInput, RegisterValue>();
  const waiting = new Map<string, Waiting>();
  for (const [index, line] of text.split('\n').entries()) {
    const [, process = '', type = '', name = '', value = ''] = eventLine.exec(line) ?? [];
    if (!/^\d+$/.test(process)) continue;
    const at = index + 1;
    if (type === 'invoke') {
      const input = inputOf(name, value, at);
      // If a process invokes an operation before the previous one was answered, the previous one stays open.
      waiting.set(process, { call: history.invoke(Number(process), input, at), input });
      continue;
    }
    const asked = waiting.get(process);
    if (asked === undefined || functionOf(asked.input) !== name) {
      throw new DecodeError(
        `line ${at}: process ${process} completes an operation ${name} that it did not invoke`,
      );
    }
    waiting.delete(process);
    settle(history, asked, type, value, at);
  }
  return history.operations();
}

function settle(
  history: History<CompareAndSetRegisterInput, RegisterValue>,
  { call, input }: Waiting,
  type: string,
  value: string,
  at: number,
): void {
  // A completion can have a reason, such as `:timed-out`, instead of a value. Then the outcome is unknown.
  const isReason = value.startsWith(':');
  if (type === 'info' || (type === 'fail' && isReason)) history.info(call);
  else if (type === 'ok') history.ok(call, answerOf(input, value), at);
  else if (type !== 'fail')
    throw new DecodeError(`line ${at}: the event type is :${type}; it must be :invoke, :ok, :fail or :info`);
  else if (input.type === 'compareAndSet') history.ok(call, false, at);
  else history.fail(call);
}

function answerOf(input: CompareAndSetRegisterInput, value: string): RegisterValue | undefined {
  if (input.type === 'read') return symbolValue(value);
  return input.type === 'write' ? undefined : true;
}

function inputOf(name: string, value: string, at: number): CompareAndSetRegisterInput {
  if (name === 'read') return { type: 'read' };
  if (name === 'write' && value !== '') return { type: 'write', value: symbolValue(value) };
  const [, from, to] = /^\[(\S+)\s+(\S+)\]$/.exec(value) ?? [];
  if (name === 'cas' && from !== undefined && to !== undefined) {
    return { type: 'compareAndSet', from: symbolValue(from), to: symbolValue(to) };
  }
  throw new DecodeError(
    `line ${at}: ${name} ${value} is not a read, a write of a value or a cas of two values`,
  );
}

function functionOf({ type }: CompareAndSetRegisterInput): string {
  return type === 'compareAndSet' ? 'cas' : type;
}
