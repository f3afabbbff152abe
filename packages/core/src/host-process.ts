/** Uses the output and the module loader of the application's process, without harm if the system refuses them. */
import { type Effect, isSynodError, SynodError } from './errors.js';

type Output = 'stdout' | 'stderr';

/** The parts that are used. In a browser, there is no process, or a bundler provides some of it. */
declare const process:
  | (Partial<Record<Output, Record<'on' | 'off', (event: 'error', listener: () => void) => void>>> & {
      readonly platform: string;
      nextTick(callback: () => void): void;
      emitWarning?(message: string, options: object): void;
      getBuiltinModule?(name: 'node:fs'): { openSync(path: string): number; closeSync(file: number): void };
    })
  | undefined;
declare const console: Record<'log' | 'warn', (line: string) => void>;

const writes = { stdout: 0, stderr: 0 };
const loaded = new Set<string>();
const ignore = (): void => undefined;

/** Emits a process warning, by default of the type `SynodWarning`. A closed standard error does not end the process. */
export function emitWarning(
  message: string,
  options?: { type?: string; code?: string; detail?: string },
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

/**
 * Runs a dynamic import only while file descriptors are free, because Node.js never repeats an import that has failed.
 *
 * @param what - Names the code. Once it is loaded, later calls with this name need no descriptors. Two packages must
 * not share a name, because each has to find the code by itself.
 * @param descriptors - How many files the import may open at once.
 * @throws SynodError `SYSTEM_REFUSED`, which is retryable unless the descriptors ran out during the import.
 */
export async function loadCode<Module>(
  what: string,
  load: () => Promise<Module>,
  descriptors = 32,
): Promise<Module> {
  const error = loaded.has(what) ? undefined : tryDescriptors(descriptors);
  if (isShortage(error)) throw typedSystemError(error, what);
  const module = await load().catch((cause: unknown) => {
    // Node.js reports a package as missing if it cannot open its package.json.
    if (!isShortage(cause) && !isShortage(tryDescriptors(descriptors))) throw cause;
    const message = `${what} cannot be loaded (${Object(cause).message}): raise ulimit -n and restart the process, because Node.js remembers a failed import`;
    throw new SynodError({ code: 'SYSTEM_REFUSED', message, cause });
  });
  loaded.add(what);
  return module;
}

/** Opens a path, by default the null device, several times at once and closes it again. Returns the error, if any. */
export function tryDescriptors(count: number, path?: string): unknown {
  if (typeof process !== 'object' || process.getBuiltinModule === undefined || count === 0) return undefined;
  try {
    const fs = process.getBuiltinModule('node:fs');
    const file = fs.openSync(path ?? (process.platform === 'win32' ? '\\\\.\\nul' : '/dev/null'));
    const error = tryDescriptors(count - 1, path);
    fs.closeSync(file);
    return error;
  } catch (error) {
    return error;
  }
}

/** Returns whether the operating system has refused a call for lack of file descriptors or memory. */
export function isShortage(error: unknown): boolean {
  return ['EMFILE', 'ENFILE', 'ENOMEM'].includes(Object(error).code);
}

/**
 * Converts an error of the operating system to a SynodError: `INVALID_ARGUMENT` for a path that is wrong or forbidden, and
 * otherwise `SYSTEM_REFUSED`. Other errors are returned unchanged.
 *
 * @param subject - What could not be used.
 * @param effect - Whether the failed operation may have changed something.
 */
export function typedSystemError<Thrown>(
  cause: Thrown,
  subject: string,
  effect: Effect = 'none',
): Thrown | SynodError {
  const { code, message: reason } = Object(cause);
  if (isSynodError(cause) || !/^(E[A-Z]+|ERR_ACCESS_DENIED)$/.test(code)) return cause;
  const problem = `${subject} cannot be used (${reason})`;
  if (/^(E(EXIST|NOTDIR|ISDIR|NOENT|ACCES|PERM|ROFS|LOOP|NAMETOOLONG)|ERR_ACCESS_DENIED)$/.test(code)) {
    const message = `${problem}: use a directory that this user can write to`;
    return new SynodError({ code: 'INVALID_ARGUMENT', message, effect, cause });
  }
  const advice = isShortage(cause) ? 'raise the limits of the process, such as ulimit -n' : 'check the disk';
  const message = `${problem}: try again, or ${advice}`;
  return new SynodError({ code: 'SYSTEM_REFUSED', message, effect, retryable: true, cause });
}
