/** The errors that one node reports to another. */
import { type ByteReader, type ByteWriter, isSynodError, type NodeId, SynodError } from '@synod/core';
import { describeThrown } from '@synod/core/toolkit';

/** Error codes of a node that no longer serves calls. A remote caller gets `PEER_STOPPED` and can try another node. */
export const stoppedCodes: readonly string[] = [
  'CLOSED',
  'REPLICA_FAILED',
  'STATE_DIVERGED',
  'STATE_DISPUTED',
];

/** What a peer learns of an error. */
export type RemoteError = Pick<SynodError, 'code' | 'message' | 'effect' | 'retryable'>;

/** Returns what the node `id` tells a peer about an error. Any error but a SynodError has the effect `unknown`. */
export function remoteError(thrown: unknown, id: NodeId): RemoteError {
  if (!isSynodError(thrown))
    return { code: 'OUTCOME_UNKNOWN', message: describeThrown(thrown), effect: 'unknown', retryable: false };
  if (!stoppedCodes.includes(thrown.code)) return thrown;
  const message = `${id} answered: ${thrown.message}`;
  return { code: 'PEER_STOPPED', message, effect: thrown.effect, retryable: true };
}

/** Encodes an error. */
export function writeError(writer: ByteWriter, { code, message, effect, retryable }: RemoteError): void {
  writer.string(code.toWellFormed());
  writer.string(message.toWellFormed());
  writer.boolean(effect === 'unknown');
  writer.boolean(retryable);
}

/** Decodes the result of {@link writeError}. */
export function readError(reader: ByteReader): SynodError {
  const code = reader.string();
  const message = reader.string();
  const effect = reader.boolean() ? 'unknown' : 'none';
  return new SynodError({ code, message, effect, retryable: reader.boolean() });
}
