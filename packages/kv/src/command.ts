/** Encodes commands, to be passed to a replica's `propose`. */

import { InvalidArgumentError } from '@synod/core';
import { type Command, readCommand } from './command-reader.js';
import { splitTag } from './command-tag.js';
import { writeCloseSession, writeOpenSession, writeTransactionCommand } from './command-writer.js';
import type { ByteSource } from './key-value.js';
import { type KvLimits, resolveLimits } from './limits.js';
import type { Compare, DeleteRangeRequest, PutRequest, SessionSequence, Transaction } from './transaction.js';

/** Sets a key only if it has not changed. Exactly one of `expectedModRevision` and `expectedValue` must be given. */
export interface CompareAndSetRequest {
  /** The key: at least 1 byte. */
  readonly key: ByteSource;
  /** The value to set. */
  readonly value: ByteSource;
  /** Lease to attach the key to; default 0, none. */
  readonly lease?: bigint;
  /** The expected `modRevision` of the key; 0 if the key must not exist. */
  readonly expectedModRevision?: number;
  /** The expected value of the key. */
  readonly expectedValue?: ByteSource;
}

/**
 * Encodes a command that sets a key.
 *
 * @param request - Key, value and options.
 * @param sequence - Session and sequence number, so that a retry is not applied again. If omitted, a retried command
 * can be applied twice.
 * @returns The command, for a replica's `propose`. Decode its result with {@link readPut}.
 * @throws InvalidArgumentError when the key is empty, the value is missing, or a number is out of range.
 * @example
 * ```ts
 * const command = encodePut({ key: 'colour', value: 'green' }, { session, sequence: 1 });
 * ```
 */
export function encodePut(request: PutRequest, sequence?: SessionSequence): Uint8Array {
  return writeTransactionCommand({ success: [operationOf('put', request)] }, sequence);
}

/**
 * Encodes a command that deletes a key or a range of keys.
 *
 * @param request - The keys to delete.
 * @param sequence - Session and sequence number, so that a retry is not applied again.
 * @returns The command. Decode its result with {@link readDeleteRange}.
 * @throws InvalidArgumentError when the key is empty.
 */
export function encodeDeleteRange(request: DeleteRangeRequest, sequence?: SessionSequence): Uint8Array {
  return writeTransactionCommand({ success: [operationOf('deleteRange', request)] }, sequence);
}

/**
 * Encodes a command that runs a transaction.
 *
 * @param transaction - Conditions and the two lists of operations.
 * @param sequence - Session and sequence number, so that a retry is not applied again.
 * @returns The command. Decode its result with {@link readTransaction}.
 * @throws InvalidArgumentError when a key is empty, a name is unknown or a number is out of range. Does not check the
 * limits of the store; use {@link KvStateMachine.check} for that before proposing.
 * @example Create a key only if it does not exist.
 * ```ts
 * encodeTransaction({
 *   compares: [{ key: 'lock', target: 'createRevision', result: 'equal', value: 0 }],
 *   success: [{ type: 'put', key: 'lock', value: 'mine' }],
 *   failure: [{ type: 'range', key: 'lock' }],
 * });
 * ```
 */
export function encodeTransaction(transaction: Transaction, sequence?: SessionSequence): Uint8Array {
  return writeTransactionCommand(transaction, sequence);
}

/**
 * Encodes a command that sets a key if it has not changed, and otherwise reads it.
 *
 * @param request - Key, new value, and expected value or revision.
 * @param sequence - Session and sequence number, so that a retry returns the first result instead of being applied
 * again.
 * @returns The command. Decode its result with {@link readCompareAndSet}.
 * @throws InvalidArgumentError unless exactly one of `expectedModRevision` and `expectedValue` is given.
 */
export function encodeCompareAndSet(request: CompareAndSetRequest, sequence?: SessionSequence): Uint8Array {
  const { key, value, lease = 0n } = request;
  return writeTransactionCommand(
    {
      compares: [expectationOf(request)],
      success: [{ type: 'put', key, value, lease }],
      failure: [{ type: 'range', key }],
    },
    sequence,
  );
}

/**
 * Encodes a command that opens a session. A retry opens a second session; the unused one only takes a place in the
 * session table.
 *
 * @returns The command. {@link readSession} returns the session id from its result.
 */
export function encodeOpenSession(): Uint8Array {
  return writeOpenSession();
}

/**
 * Encodes a command that closes a session, which makes space in the session table. Refused with `SESSION_EXPIRED` if
 * the session is not open.
 *
 * @param session - The session id.
 * @throws InvalidArgumentError when it is not an integer of 1 or more.
 */
export function encodeCloseSession(session: number): Uint8Array {
  return writeCloseSession(session);
}

/**
 * Decodes a command, for tools that show the content of a log.
 *
 * @param command - A command encoded by this package.
 * @param limits - Limits to check; defaults apply to omitted ones.
 * @returns The command, without its tag. Its keys and values are views into the input.
 * @throws DecodeError when the bytes are not a valid command, or violate a limit or a rule that does not depend on the
 * state.
 */
export function decodeCommand(command: Uint8Array, limits: Partial<KvLimits> = {}): Command {
  return readCommand(splitTag(command).body, resolveLimits(limits));
}

function expectationOf(request: CompareAndSetRequest): Compare {
  const { key, expectedModRevision, expectedValue } = request;
  if (expectedModRevision !== undefined && expectedValue === undefined) {
    return { key, target: 'modRevision', result: 'equal', value: expectedModRevision };
  }
  if (expectedValue !== undefined && expectedModRevision === undefined) {
    return { key, target: 'value', result: 'equal', value: expectedValue };
  }
  throw new InvalidArgumentError('pass exactly one of expectedModRevision and expectedValue');
}

// `type` is assigned last, because the request may have a `type` field of its own. `{ ...request, type }` would be slow
// on Node.js 20.
function operationOf<Type extends string, Request extends object>(type: Type, request: Request) {
  return Object.assign({ type }, request, { type });
}
