/** The events of a recorded history, whatever the form of its file. */
import { DecodeError } from '@synod/core';
import type { EdnValue } from './edn.js';

/** One line of a history. */
export interface LogEvent {
  readonly process: number | string;
  /**
   * `invoke`: the operation begins. `ok`: it was answered. `fail`: it definitely did not happen. `info`: it may have
   * happened or may still happen.
   */
  readonly type: 'invoke' | 'ok' | 'fail' | 'info';
  /** Name of the operation, without a colon. */
  readonly name: string;
  /** `undefined` if the line has no key. */
  readonly key?: EdnValue | undefined;
  /** The argument or the answer; `undefined` if the line has none. */
  readonly value: EdnValue | undefined;
  /** Whether the line gives a reason for a failure. */
  readonly hasError: boolean;
}

/** The events of a file by the numbers of their lines, in ascending order. */
export type Events = ReadonlyMap<number, LogEvent>;

/**
 * Reads the events of a text.
 *
 * @param eventOf - Returns the event of a line, or `undefined` if it has none. It does not get empty lines.
 * @throws DecodeError when a line is invalid. The message gives the line number.
 */
export function readEvents(text: string, eventOf: (line: string) => LogEvent | undefined): Events {
  const events = new Map<number, LogEvent>();
  for (const [index, line] of text.split('\n').entries()) {
    if (line.trim() === '') continue;
    const event = inLine(index + 1, () => eventOf(line.trim()));
    if (event !== undefined) events.set(index + 1, event);
  }
  return events;
}

/** Runs a step, and adds a line number to its DecodeError. */
export function inLine<Result>(line: number, step: () => Result): Result {
  try {
    return step();
  } catch (error) {
    throw error instanceof DecodeError ? new DecodeError(`line ${line}: ${error.message}`) : error;
  }
}

/**
 * Returns the type of an event from its name without a colon.
 *
 * @throws DecodeError when there is no such type.
 */
export function eventType(name: string): LogEvent['type'] {
  if (name === 'invoke' || name === 'ok' || name === 'fail' || name === 'info') return name;
  throw new DecodeError(`the event type is :${name}; it must be :invoke, :ok, :fail or :info`);
}
