/** Writes to the output of the application's process, without ending the process if the output is closed. */
import { describeAsyncValue } from './checks/callback-guard.js';
import { describeStack, describeThrown } from './checks/describe-value.js';

type Output = 'stdout' | 'stderr';

/** The parts that are used. In a browser, there is no process, or a bundler provides some of it. */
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
  try {
    if (typeof process !== 'object' || process.emitWarning === undefined) console.warn(message);
    else process.emitWarning(message, { type: 'SynodWarning', ...options });
  } catch {
    // Node.js cannot create a warning if `Error.prototype` is frozen.
    console.warn(message);
  }
  ignoreWriteErrors('stderr');
}

/**
 * Returns a function that runs a listener or background task, which has no caller to receive its errors. It never throws: the
 * first exception or rejection becomes a process warning.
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

/** Like `console.log`, but a closed standard output does not end the process. */
export function printLine(line: string): void {
  console.log(line);
  ignoreWriteErrors('stdout');
}

/** The console handles only the first error of a stream. The listener does not stay, so the application gets its own errors. */
function ignoreWriteErrors(output: Output): void {
  if (typeof process !== 'object') return;
  const stream = process[output];
  const write = ++writes[output];
  stream?.off('error', ignore);
  stream?.on('error', ignore);
  const end = () => write === writes[output] && stream?.off('error', ignore);
  // The error follows within some ticks, and this promise callback runs after all of them.
  if (stream !== undefined) process.nextTick(() => void Promise.resolve().then(end));
}
