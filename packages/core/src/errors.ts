/**
 * Errors of all packages. Every error says what was wrong, what would be right, and whether the operation may have
 * taken effect. After a definite failure, a client may simply retry. After an unknown outcome, it may retry only if a
 * repetition is harmless, such as a compare-and-set.
 */
import { describeContent } from './describe-value.js';

/**
 * Whether a failed operation may still have taken effect.
 *
 * - `none`: definite error. The operation did not happen and never will.
 * - `unknown`: the operation may have happened or may still happen.
 */
export type Effect = 'none' | 'unknown';

/** Options of a {@link SynodError}. */
export interface SynodErrorInit {
  /** Stable machine-readable code in upper snake case, such as `NOT_LEADER`. */
  readonly code: string;
  /** One sentence that says what was wrong and what would be right. */
  readonly message: string;
  /** Whether the operation may have taken effect. Default `none`. */
  readonly effect?: Effect | undefined;
  /** Whether a later retry of the same request can succeed. Default `false`. */
  readonly retryable?: boolean | undefined;
  /** The error that caused this one. */
  readonly cause?: unknown;
}

const brand: unique symbol = Symbol.for('synod.error');
const refusalBrand: unique symbol = Symbol.for('synod.refusal');

/**
 * Base of every error that a Synod package throws or rejects with.
 *
 * @remarks Use {@link isSynodError} instead of `instanceof`: it also works when two copies of this package are
 * installed.
 */
export class SynodError extends Error {
  /** Name of the class. Declared as a field, because `this.name = ...` throws if `Error.prototype` is frozen. */
  override name: string = this.constructor.name;
  /** Stable machine-readable code, such as `NOT_LEADER`. */
  readonly code: string;
  /** Whether the operation may have taken effect. */
  readonly effect: Effect;
  /** Whether a later retry of the same request can succeed. */
  readonly retryable: boolean;

  /** @param init - Code, message and other fields. */
  constructor(init: SynodErrorInit) {
    super(init.message, init.cause === undefined ? undefined : { cause: init.cause });
    this.code = init.code;
    this.effect = init.effect ?? 'none';
    this.retryable = init.retryable ?? false;
    Object.defineProperty(this, brand, { value: true });
  }
}

/**
 * Returns whether a caught value is a {@link SynodError}, from this or another installed copy of the package.
 *
 * @returns `true` when the value has `code`, `effect` and `retryable`.
 */
export function isSynodError(value: unknown): value is SynodError {
  return typeof value === 'object' && value !== null && brand in value;
}

/**
 * Returns the error to pass on when a user's function has thrown. Suppose that the function makes two writes, and the
 * second fails with the effect `none`. That effect is wrong for the function as a whole, because the first write
 * happened. A SynodError with the effect `none` is therefore replaced by a copy that has the effect `unknown` and is
 * not retryable. The copy keeps the class, the other fields and the stack. A {@link CallRefusedError} and all other
 * values are returned unchanged.
 */
export function withUnknownEffect(thrown: unknown): unknown {
  if (isCallRefusal(thrown) || !isSynodError(thrown) || thrown.effect !== 'none') return thrown;
  // The original stays as it is, because other callers may have received it too.
  const copy: Error = Object.setPrototypeOf(new Error(), Object.getPrototypeOf(thrown));
  const field = { writable: true, configurable: true };
  return Object.defineProperties(copy, {
    ...Object.getOwnPropertyDescriptors(thrown),
    stack: { value: thrown.stack, ...field },
    effect: { value: 'unknown', enumerable: true, ...field },
    retryable: { value: false, enumerable: true, ...field },
  });
}

/**
 * The handler of a remote call throws this error to report that it has changed nothing. The caller gets the error's
 * code, message, `retryable` and `data`, with the effect `none`. Every other error of a handler has the effect `unknown`.
 *
 * @remarks This error tells the caller that the entire handler had no effect. So do not throw it from a helper function
 * that may run after the handler has already changed something.
 *
 * @example
 * ```ts
 * declare const isPaused: boolean;
 *
 * if (isPaused) throw new CallRefusedError({ code: 'PAUSED', message: 'orders are paused', retryable: true });
 * ```
 */
export class CallRefusedError extends SynodError {
  /** Details for the caller: any value that a typed call can carry. */
  readonly data: unknown;

  /** @throws InvalidArgumentError when the code or the message is not a string. */
  constructor(init: Omit<SynodErrorInit, 'effect'> & { readonly data?: unknown }) {
    if (typeof init?.code !== 'string' || typeof init.message !== 'string')
      throw new InvalidArgumentError(
        `the refusal is ${describeContent(init)}: it must be an object with the strings code and message`,
      );
    super({ code: init.code, message: init.message, retryable: init.retryable, cause: init.cause });
    this.data = init.data;
    Object.defineProperty(this, refusalBrand, { value: true });
  }
}

/** Returns whether a caught value is a {@link CallRefusedError}, from any installed copy of the package. Never throws. */
export function isCallRefusal(value: unknown): value is CallRefusedError {
  try {
    return Object(value)[refusalBrand] === true;
  } catch {
    // Reading a property can throw if the value is a Proxy.
    return false;
  }
}

/** An argument or option is invalid. Thrown before anything was done. */
export class InvalidArgumentError extends SynodError {
  /** @param message - Names the argument, its value and the allowed values. */
  constructor(message: string) {
    super({ code: 'INVALID_ARGUMENT', message });
  }
}

/** Bytes from outside (a peer, a client, a file) cannot be decoded. No state was changed. */
export class DecodeError extends SynodError {
  /** @param message - Says what was expected and what was found. */
  constructor(message: string) {
    super({ code: 'DECODE_FAILED', message });
  }
}

/**
 * A state machine cannot read a committed command, most likely because a later release wrote it. Thrown by `apply`, it
 * stops the node before that command, because other nodes may have applied it. Code `UNKNOWN_COMMAND`.
 */
export class UnknownCommandError extends SynodError {
  /**
   * @param index - Index of the command in the log.
   * @param cause - Says which part of the command is unknown.
   */
  constructor(index: number, cause: Error) {
    super({
      code: 'UNKNOWN_COMMAND',
      message: `this release does not know the committed command at index ${index} (${cause.message}): use the later release that wrote it, on the same directory. No data is lost`,
      cause,
    });
  }
}

/**
 * The disk of this node is full. The request had no effect: no part of it was stored, and acknowledged data is not
 * affected. Code `STORAGE_FULL`; retry when there is space again, or immediately on another node.
 */
export class StorageFullError extends SynodError {
  /** @param what - What could not be stored. */
  constructor(what: string, cause?: unknown) {
    super({
      code: 'STORAGE_FULL',
      message: `${what} failed because the disk is full: free some space or enlarge the disk, then the node continues automatically`,
      retryable: true,
      cause,
    });
  }
}

/** An invariant of the code is violated: a bug. The node stops instead of continuing with a wrong state. */
export class InvariantViolation extends SynodError {
  /** @param message - The violated invariant, as a requirement with "must". */
  constructor(message: string) {
    super({ code: 'INVARIANT_VIOLATION', message: `invariant violated: ${message}`, effect: 'unknown' });
  }
}

/**
 * Throws {@link InvariantViolation} when a condition is false. Also enabled in production.
 *
 * @param message - The condition as a requirement with "must", such as "a new term must be higher than the current term".
 */
export function invariant(condition: boolean, message: string): asserts condition {
  if (!condition) throw new InvariantViolation(message);
}

/**
 * Marks a branch that the compiler proves unreachable, for exhaustive switches over unions.
 *
 * @throws {@link InvariantViolation} always.
 */
export function unreachable(value: never): never {
  throw new InvariantViolation(`the switch must have a case for ${describeContent(value)}`);
}
