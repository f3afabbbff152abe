/** What `synod/server` and `synod/client` send each other, over typed calls. */
import type { CallRefusedError, Effect } from '@synod/core';

/** The types of the commands and views of a server, by name. Each is a pair of what the client sends and what it gets. */
export interface Api<Commands = unknown, Views = unknown> {
  /** Not present at run time. */
  readonly '~types'?: { readonly commands: Commands; readonly views: Views };
}

/** One attempt of a command. All attempts of a command in one session have the same number. */
export interface CommandRequest {
  readonly session: string;
  readonly number: number;
  readonly input: unknown;
}

/** A `CallRefusedError` of a handler or view. */
export interface Refusal {
  readonly code: string;
  readonly message: string;
  readonly retryable?: boolean | undefined;
  readonly data?: unknown;
}

/** What a handler or view has returned or refused. */
export type Answer = { readonly value: unknown } | { readonly refusal: Refusal };

/**
 * What the machine says about a command. It holds for all attempts. An attempt that does not get so far fails with an
 * error instead, whose `effect` is only about that attempt.
 */
export type CommandAnswer =
  | Answer
  | { readonly failure: { readonly code: string; readonly effect: Effect } }
  /** This attempt has not run, and no other attempt in this session will. An earlier one may have. */
  | { readonly isSessionLost: true };

/** The typed call that opens a session. Its input is the name of the first command, and its result the session's id. */
export const sessionMethod = 'session';

/** Returns the name of the typed call of a command or view. */
export function methodOf(kind: 'command' | 'view', name: string): string {
  return `${kind}/${name}`;
}

/** Returns what the client learns of a `CallRefusedError`. That excludes its `cause`. */
export function refusalOf({ code, message, retryable, data }: CallRefusedError): {
  readonly refusal: Refusal;
} {
  return { refusal: { code: String(code), message: String(message), retryable: retryable === true, data } };
}
