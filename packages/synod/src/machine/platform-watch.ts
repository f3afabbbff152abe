/**
 * Finds out whether a handler uses one of the sources in `platform-sources.ts`. For a short time the sources are replaced
 * by wrappers, which do nothing of their own unless a watched handler calls them.
 */
import { syncBuiltinESMExports } from 'node:module';
import { promiseHooks } from 'node:v8';
import { NotDeterministicError } from '../errors.js';
import { platformSources, problems, type Source } from './platform-sources.js';

/** How a handler is watched. Using a source throws. */
export interface Watch {
  /** Whether the console prints nothing. */
  readonly isQuiet: boolean;
  /** Whether creating a promise and reading NODE_ENV are mistakes too. A correct handler may do both through a library. */
  readonly isStrict: boolean;
  /** The first mistake. It is recorded because the handler may catch the error. */
  mistake?: NotDeterministicError;
}

let current: Watch | undefined;
/** Functions that undo the replacements; empty while the originals are in place. */
let undos: (() => void)[] = [];
let holders = 0;
let originalDate = Date;

/** Runs a synchronous function under a watch. */
export function watchPlatform<Value>(watch: Watch, run: () => Value): Value {
  const release = holdWrappers();
  // A hook must not throw, so the promise is only recorded.
  const stopHook = watch.isStrict
    ? promiseHooks.onInit(() => record('a promise', problems.later))
    : undefined;
  try {
    return during(watch, run);
  } finally {
    stopHook?.();
    release();
  }
}

/** Runs a function that may use the platform although a handler calls it, such as a logger. */
export function unwatched(run: () => void): void {
  if (current?.isQuiet !== true) during(undefined, run);
}

/** Runs a function without the wrapper of `Date`, which a handler could tell from a reference that its module has kept. */
export function withOriginalDate<Value>(run: () => Value): Value {
  const wrapper = Date;
  globalThis.Date = Date.prototype.constructor = originalDate;
  try {
    return run();
  } finally {
    globalThis.Date = Date.prototype.constructor = wrapper;
  }
}

/** Keeps the wrappers in place until the returned function is called. Replacing takes far longer than a typical handler. */
export function holdWrappers(): () => void {
  if (holders++ === 0) install();
  return () => {
    if (--holders > 0) return;
    for (const undo of undos.reverse()) undo();
    undos = [];
    syncBuiltinESMExports();
  };
}

function during<Value>(watch: Watch | undefined, run: () => Value): Value {
  const outer = current;
  current = watch;
  try {
    return run();
  } finally {
    current = outer;
  }
}

let sources: readonly Source[] | undefined;

function install(): void {
  sources ??= platformSources();
  originalDate = Date;
  for (const source of sources) for (const name of source.names) wrap(source, name);
  define(Date.prototype, 'constructor', { value: Date });
  wrapEnvironment();
  // What a handler prints cannot change the state, although the console reads the environment and the clock.
  for (const name of ['log', 'info', 'warn', 'error', 'debug', 'dir', 'table', 'trace'] as const) {
    const print = console[name];
    const value = (...args: never[]) => unwatched(() => Reflect.apply(print, console, args));
    define(console, name, { value, writable: true });
  }
  // Updates names that were imported, as in `import { randomUUID } from 'node:crypto'`.
  syncBuiltinESMExports();
}

function wrap(source: Source, name: string): void {
  const { owner, prefix, problem, when } = source;
  if (!(name in owner)) return;
  const check = (label: string, args: readonly unknown[], self: unknown) => {
    if (current !== undefined && during(undefined, () => when(args, self))) use(label, problem);
  };
  const getter = Object.getOwnPropertyDescriptor(owner, name)?.get;
  // The getters of globalThis load a function when it is first used.
  const original: unknown =
    getter === undefined || owner === globalThis ? Reflect.get(owner, name) : undefined;
  if (typeof original !== 'function') {
    define(owner, name, {
      get() {
        check(prefix + name, [], this);
        return getter === undefined ? original : getter.call(this);
      },
      set: (value) => Object.defineProperty(owner, name, { value, writable: true }),
    });
    return;
  }
  const value = new Proxy(original, {
    apply(target, self, args) {
      // Without `new`, Date ignores its arguments and returns the current time.
      check(`${prefix}${name}()`, name === 'Date' ? [] : args, self);
      return Reflect.apply(target, self, args);
    },
    construct(target, args, newTarget): object {
      check(`${prefix}${name}()`, args, undefined);
      return Reflect.construct(target, args, newTarget === value ? target : newTarget);
    },
  });
  define(owner, name, { value, writable: true });
}

function wrapEnvironment(): void {
  const value = new Proxy(process.env, {
    get(variables, name) {
      // Many libraries read NODE_ENV to choose their error messages.
      if (typeof name === 'string' && (name !== 'NODE_ENV' || current?.isStrict === true))
        use(`process.env.${name}`, problems.machine);
      return Reflect.get(variables, name);
    },
    has(variables, name) {
      use(`process.env.${String(name)}`, problems.machine);
      return name in variables;
    },
    ownKeys(variables) {
      use('process.env', problems.machine);
      return Reflect.ownKeys(variables);
    },
    // Without this trap the assignment would reach Node.js as an incomplete definition, which it refuses.
    set: (variables, name, text) => Reflect.set(variables, name, text),
  });
  define(process, 'env', { value, writable: true });
}

/** Replaces a property until the wrappers are removed. If other code replaces it meanwhile, that change is kept. */
function define(owner: object, name: string, wrapper: PropertyDescriptor): void {
  const original = Object.getOwnPropertyDescriptor(owner, name);
  if (!Reflect.defineProperty(owner, name, { configurable: true, ...wrapper })) return;
  undos.push(() => {
    const now = Object.getOwnPropertyDescriptor(owner, name);
    if (now?.value !== wrapper.value || now?.get !== wrapper.get) return;
    if (original === undefined) Reflect.deleteProperty(owner, name);
    else Object.defineProperty(owner, name, original);
  });
}

function use(label: string, problem: string): void {
  const watch = current;
  if (watch === undefined || (problem === problems.machine && isCalledByNode())) return;
  record(label, problem);
  throw watch.mistake;
}

/** Returns whether Node.js itself called the wrapper, as it does when it loads a part of `util` at its first use. */
function isCalledByNode(): boolean {
  const { prepareStackTrace, stackTraceLimit } = Error;
  const trace: { stack?: unknown } = {};
  Error.prepareStackTrace = (_, frames) => frames.map((frame) => frame.getFileName());
  Error.stackTraceLimit = 6;
  Error.captureStackTrace(trace);
  const files: unknown[] = Array.isArray(trace.stack) ? trace.stack : [];
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  return String(files.find((file) => typeof file === 'string' && file !== files[0])).startsWith('node:');
}

function record(label: string, problem: string): void {
  const watch = current;
  if (watch === undefined || watch.mistake !== undefined) return;
  // Creating a stack trace can read source maps from files.
  watch.mistake = during(
    undefined,
    () => new NotDeterministicError(`a handler used ${label}, which ${problem}`),
  );
}
