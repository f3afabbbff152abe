/** Turns a recorded file into the operations of a register or of a key-value store. */
import { isDeepStrictEqual } from 'node:util';
import { DecodeError } from '@synod/core';
import {
  type CallId,
  type CompareAndSetRegisterInput,
  compareAndSetRegister,
  History,
  type KeyValueInput,
  type KeyValueOutput,
  keyValue,
  type Operation,
  type RegisterValue,
} from '@synod/linearizability';
import { fileText } from '@synod/node/internal';
import { type EdnValue, scalarOf } from './edn.js';
import { isEdnHistory, readEdnHistory } from './edn-history.js';
import { type Events, inLine, type LogEvent } from './events.js';
import { readJepsenLog } from './jepsen-log.js';

/** What the events of one kind of object mean. Both functions throw a DecodeError for an event that does not fit. */
interface Meaning<Input, Output> {
  inputOf(event: LogEvent): Input;
  /** Returns the answer of a completed operation. */
  outputOf(event: LogEvent): Output | undefined;
}

/**
 * Returns the model and the operations of a file. Line numbers are the times. An empty file is an empty history.
 *
 * @throws DecodeError when a line is not understood, and InvalidArgumentError when the file is in UTF-16.
 */
export function readRecording(bytes: Uint8Array) {
  const text = fileText(bytes);
  const events = isEdnHistory(text) ? readEdnHistory(text) : readJepsenLog(text);
  const [first] = events.values();
  if (first !== undefined && ['get', 'put', 'append'].includes(first.name))
    return { model: keyValue({ absent: '' }), operations: operationsOf(events, store) };
  return { model: compareAndSetRegister(), operations: operationsOf(events, register) };
}

/** Pairs each invocation with its completion. */
function operationsOf<Input, Output>(
  events: Events,
  { inputOf, outputOf }: Meaning<Input, Output>,
): readonly Operation<Input, Output>[] {
  const history = new History<Input, Output>();
  const waiting = new Map<LogEvent['process'], { readonly call: CallId; readonly invoked: LogEvent }>();
  const record = (event: LogEvent, at: number) => {
    const { process, type, name } = event;
    // If a process invokes an operation before the previous one was answered, the previous one stays open.
    if (type === 'invoke')
      return waiting.set(process, { call: history.invoke(process, inputOf(event), at), invoked: event });
    const { call, invoked } = waiting.get(process) ?? {};
    if (call === undefined || invoked?.name !== name)
      throw new DecodeError(`process ${process} completes an operation ${name} that it did not invoke`);
    waiting.delete(process);
    // Only a failure without an error says that the comparison was made.
    if (type === 'fail' && name === 'cas' && !event.hasError) return history.ok(call, outputOf(event), at);
    if (type !== 'ok') return history[type](call);
    const repeated = { ...event, key: event.key ?? invoked.key, value: event.value ?? invoked.value };
    if (!isDeepStrictEqual(inputOf(repeated), inputOf(invoked)))
      throw new DecodeError(
        `process ${process} completes its ${name} with another key or value than it invoked`,
      );
    return history.ok(call, outputOf(event), at);
  };
  for (const [line, event] of events) inLine(line, () => record(event, line));
  return history.operations();
}

const register: Meaning<CompareAndSetRegisterInput, RegisterValue> = {
  inputOf({ name, key, value }) {
    if (name !== 'read' && name !== 'write' && name !== 'cas')
      throw new DecodeError(`the operation is :${name}; that of a register must be :read, :write or :cas`);
    if (key !== undefined) throw new DecodeError('a register has no :key: give each key a file of its own');
    if (name === 'read') return { type: 'read' };
    if (name === 'write') return { type: 'write', value: scalarOf(value, 'the value') };
    if (!Array.isArray(value) || value.length !== 2)
      throw new DecodeError('the value of a :cas must be a pair, such as [2 4]');
    return {
      type: 'compareAndSet',
      from: scalarOf(value[0], 'the old value'),
      to: scalarOf(value[1], 'the new value'),
    };
  },
  outputOf({ name, type, value }) {
    if (name === 'read') return scalarOf(value, 'the value');
    return name === 'cas' ? type === 'ok' : undefined;
  },
};

const store: Meaning<KeyValueInput, KeyValueOutput> = {
  inputOf({ name, key, value }) {
    if (name === 'get') return { type: name, key: textOf(key, ':key') };
    if (name === 'put' || name === 'append')
      return { type: name, key: textOf(key, ':key'), value: textOf(value, ':value') };
    throw new DecodeError(
      `the operation is :${name}; that of a key-value store must be :get, :put or :append`,
    );
  },
  outputOf: ({ name, value }) => (name === 'get' ? textOf(value, ':value') : undefined),
};

function textOf(value: EdnValue | undefined, subject: string): string {
  return String(scalarOf(value, subject) ?? '');
}
