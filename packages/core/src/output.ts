/** Writes to the output of the application's process, without ending the process if the output is closed. */
import { describeAsyncValue } from './checks/callback-guard.js';
import { describeStack, describeThrown } from './describe-value.js';
import { printableLine } from './printed-text.js';

type Output = 'stdout' | 'stderr';

/** The parts of `process` that this file uses. In a browser, `process` is missing or is a bundler's partial shim. */
declare const process:
  | (Partial<Record<Output, Record<'on' | 'off', (event: 'error', listener: () => void) => void>>> & {
      nextTick(callback: () => void): void;
      emitWarning?(message: string, options: object): void;
    })
  | undefined;
declare const console: Record<'log' | 'warn', (line: string) => void>;

const writes = { stdout: 0, stderr: 0 };
const ignore = (): void => undefined;

/** Emits a process warning, by default of the type `SynodWarning`. A closed standard error does not end the process. */
export function emitWarning(
  message: string,
  options?: { type?: string; code?: string; detail?: string | undefined },
): void {
  const line = printableLine(message);
  const detail = options?.detail?.split('\n').map(printableLine).join('\n');
  try {
    if (typeof process !== 'object' || process.emitWarning === undefined) console.warn(line);
    else process.emitWarning(line, { type: 'SynodWarning', ...options, ...(detail && { detail }) });
  } catch {
    // Node.js cannot create a warning if `Error.prototype` is frozen.
    console.warn(line);
  }
  ignoreWriteErrors('stderr');
}

/**
 * Wraps a listener or background task that has no caller to receive its errors. The wrapper never throws. It reports
 * the task's first exception or rejection as a process warning, and ignores later ones.
 *
 * @param what - Names the task in the warning.
 */
export function guarded<Input = void>(what: string, task: (input: Input) => unknown): (input: Input) => void {
  let hasThrown = false;
  const report = (error: unknown): void => {
    if (hasThrown) return;
    hasThrown = true;
    emitWarning(`${what} threw; its later errors are not reported`, {
      code: 'LISTENER_FAILED',
      detail: describeStack(error) ?? describeThrown(error),
    });
  };
  return (input) => {
    try {
      describeAsyncValue(task(input), report);
    } catch (error) {
      report(error);
    }
  };
}

/** Prints a text as one line. Unlike with `console.log`, a closed standard output does not end the process. */
export function printLine(line: string): void {
  console.log(printableLine(line));
  ignoreWriteErrors('stdout');
}

/**
 * Keeps an error of the preceding write from ending the process. `console` suppresses only the first error of a stream,
 * so this adds an `error` listener. The listener is removed soon, so that it does not hide errors of the application's
 * own writes.
 */
function ignoreWriteErrors(output: Output): void {
  if (typeof process !== 'object') return;
  const stream = process[output];
  const write = ++writes[output];
  stream?.off('error', ignore);
  stream?.on('error', ignore);
  const end = () => write === writes[output] && stream?.off('error', ignore);
  // A write error is emitted through a chain of `nextTick` callbacks. Remove the listener in a promise callback, which
  // runs only after the `nextTick` queue is empty.
  if (stream !== undefined) process.nextTick(() => void Promise.resolve().then(end));
}
