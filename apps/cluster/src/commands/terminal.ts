/** Prints text for people. Colours are used only on a terminal, and errors say what to do next. */
import { isSynodError, SynodError } from '@synod/core';
import { describeError } from '../exit-codes.js';
import type { EventFeed } from '../http/event-feed.js';
import { noticeOf } from '../rest/operator-notices.js';
import type { EventDocument } from '../rest/rest-documents.js';
import { writeOutput } from './console-output.js';

/** Text styles. */
export interface Paint {
  /** Important text. */
  bold(text: string): string;
  /** Less important text. */
  dim(text: string): string;
  /** Success. */
  green(text: string): string;
  /** Failure. */
  red(text: string): string;
}

/**
 * Returns the text styles for a stream: escape codes on a terminal, none elsewhere or when `NO_COLOR` is set.
 *
 * @param stream - The output stream.
 */
export function paintFor(stream: NodeJS.WriteStream): Paint {
  const colour = stream.isTTY === true && process.env.NO_COLOR === undefined && process.env.TERM !== 'dumb';
  const style = (code: number) => (text: string) => (colour ? `\u001b[${code}m${text}\u001b[0m` : text);
  return { bold: style(1), dim: style(2), green: style(32), red: style(31) };
}

/**
 * Prints one line to standard output.
 *
 * @param line - The line. Default: an empty line.
 */
export function printLine(line = ''): void {
  writeOutput(`${line}\n`);
}

/** Formats rows of cells as lines with aligned columns. */
export function alignColumns(rows: readonly (readonly string[])[]): readonly string[] {
  const widthOf = (column: number): number => Math.max(...rows.map((cells) => cells[column]?.length ?? 0));
  return rows.map((cells) =>
    cells
      .map((cell, column) => cell.padEnd(widthOf(column)))
      .join('  ')
      .trimEnd(),
  );
}

/**
 * Prints the events that an operator must know about to standard error, including events from before this call.
 *
 * @param events - Events of a gateway.
 * @param from - Only events from this source are printed. The feed of a gateway also contains the events of all nodes,
 *   but the nodes print those themselves.
 */
export function printNotices(events: EventFeed, from: string): void {
  const print = ({ node, event }: EventDocument): void => {
    const notice = node === from ? noticeOf(event) : undefined;
    if (notice !== undefined) process.stderr.write(`${notice}\n`);
  };
  for (const event of events.since(0)) print(event);
  events.subscribe(print);
}

/**
 * Prints an error to standard error.
 *
 * @param error - The caught error.
 */
export function printError(error: unknown): void {
  const paint = paintFor(process.stderr);
  const unknown = isSynodError(error) && error.effect === 'unknown' && error.code !== 'OUTCOME_UNKNOWN';
  const tail = unknown ? ' (it may have taken effect)' : '';
  process.stderr.write(`${paint.red('error')} ${describeError(error)}${tail}\n`);
}

/**
 * Creates an error that has only a code and a message.
 *
 * @param code - Stable code.
 * @param message - What was wrong and what to do.
 */
export function failure(code: string, message: string): SynodError {
  return new SynodError({ code, message });
}
