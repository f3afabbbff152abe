/** Reads and checks recorded histories. The format is detected from the content. */
import { DecodeError } from '@synod/core';
import {
  type CheckOptions,
  checkHistory,
  compareAndSetRegister,
  keyValue,
  type Model,
  type Operation,
  renderHistory,
  type Verdict,
} from '@synod/linearizability';
import { isJepsenLog, parseJepsenLog } from './jepsen-log.js';
import { isKeyValueLog, parseKeyValueLog } from './key-value-log.js';

/** Result of checking a recording. */
export interface Finding {
  /** The verdict. */
  readonly verdict: Verdict;
  /** Number of operations. */
  readonly operations: number;
  /** Returns a visualization of the history as an HTML page. */
  readonly draw: () => string;
}

/**
 * Checks a recording.
 *
 * @param text - A Jepsen log of a register, or a log of EDN maps of a key-value store. An empty text is an empty
 *   history.
 * @param options - Limits of the check.
 * @returns The result.
 * @throws DecodeError when the text has neither format, or a line is invalid.
 */
export function checkRecording(text: string, options: CheckOptions): Finding {
  if (text.trim() === '') return find(compareAndSetRegister(), [], options);
  if (isKeyValueLog(text)) return find(keyValue({ absent: '' }), parseKeyValueLog(text), options);
  if (isJepsenLog(text)) return find(compareAndSetRegister(), parseJepsenLog(text), options);
  throw new DecodeError('neither a Jepsen log of a register nor a log of EDN maps of a key-value store');
}

function find<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
  options: CheckOptions,
): Finding {
  const result = checkHistory(model, operations, options);
  return { verdict: result.verdict, operations: operations.length, draw: () => renderHistory(model, result) };
}
