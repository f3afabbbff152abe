/** Pairs each invocation in a Jepsen log with its completion. The parsers of both log formats use this. */
import { DecodeError } from '@synod/core';
import { type CallId, History, type Operation } from '@synod/linearizability';

/** One line of a log. */
export interface LogEvent<Input, Output> {
  readonly process: number | string;
  /**
   * `invoke`: the operation begins. `ok`: it was answered. `fail`: it definitely did not happen. `info`: it may have
   * happened or may still happen.
   */
  readonly type: string;
  /** Name of the operation. */
  readonly name: string;
  /** Returns the arguments of an invocation. */
  readonly input: () => Input;
  /** The answer, if the type is `ok`. */
  readonly output: Output | undefined;
}

/**
 * Reads a history, with the line number as the time.
 *
 * @param eventOf - Returns the event of a line, or `undefined` if it has none.
 * @throws DecodeError when a line is invalid. The message gives the line number.
 */
export function readEvents<Input, Output>(
  text: string,
  eventOf: (line: string) => LogEvent<Input, Output> | undefined,
): readonly Operation<Input, Output>[] {
  const history = new History<Input, Output>();
  const waiting = new Map<number | string, { readonly call: CallId; readonly name: string }>();
  const record = ({ process, type, name, input, output }: LogEvent<Input, Output>, at: number) => {
    // If a process invokes an operation before the previous one was answered, the previous one stays open.
    if (type === 'invoke') return waiting.set(process, { call: history.invoke(process, input(), at), name });
    const asked = waiting.get(process);
    if (asked?.name !== name)
      throw new DecodeError(`process ${process} completes an operation ${name} that it did not invoke`);
    waiting.delete(process);
    if (type === 'ok') return history.ok(asked.call, output, at);
    if (type === 'fail' || type === 'info') return history[type](asked.call);
    throw new DecodeError(`the event type is :${type}; it must be :invoke, :ok, :fail or :info`);
  };
  for (const [index, line] of text.split('\n').entries()) {
    try {
      const event = eventOf(line);
      if (event !== undefined) record(event, index + 1);
    } catch (error) {
      throw error instanceof DecodeError ? new DecodeError(`line ${index + 1}: ${error.message}`) : error;
    }
  }
  return history.operations();
}
