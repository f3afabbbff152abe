/** The call in which a node forwards a batch of commands to the leader, and the leader's answer. */
import { ByteReader, ByteWriter, DecodeError, type LogIndex, type SynodError } from '@synod/core';
import { type RemoteError, readError, writeError } from './remote-errors.js';

/** A command of a batch. */
export interface BatchedCommand {
  readonly command: Uint8Array;
  readonly freesSpace: boolean;
}

/** Maximum size of what {@link writeBatch} adds to each command, in bytes. */
export const commandOverheadBytes = 6;

const outcomeTypes = { applied: 0, failed: 1, failedAlike: 2 } as const;
const writer = new ByteWriter(1024);

/** Encodes a batch. The result is valid until the next call of a function in this file. */
export function writeBatch(commands: readonly BatchedCommand[]): Uint8Array {
  writer.clear();
  for (const { command, freesSpace } of commands) {
    writer.boolean(freesSpace);
    writer.bytes(command);
  }
  return writer.view();
}

/** Decodes a batch. The commands are views of one copy of `bytes`, which the log discards at about the same time. */
export function readBatch(bytes: Uint8Array): BatchedCommand[] {
  const reader = new ByteReader(new Uint8Array(bytes));
  const commands: BatchedCommand[] = [];
  do commands.push({ freesSpace: reader.boolean(), command: reader.bytes() });
  while (reader.remaining > 0);
  return commands;
}

/** Encodes the outcome of each command. An error that repeats is written once, because most hit the whole batch. */
export function writeOutcomes(outcomes: readonly (LogIndex | RemoteError)[]): Uint8Array {
  writer.clear();
  let last: RemoteError | undefined;
  for (const outcome of outcomes) {
    if (typeof outcome === 'number') {
      writer.u8(outcomeTypes.applied);
      writer.varint(outcome);
    } else if (isAlike(outcome, last)) writer.u8(outcomeTypes.failedAlike);
    else {
      writer.u8(outcomeTypes.failed);
      writeError(writer, outcome);
      last = outcome;
    }
  }
  return writer.copy();
}

/** Decodes the answer to a batch, and pairs each command with its log index or error. */
export function readOutcomes<Command>(
  bytes: Uint8Array,
  batch: readonly Command[],
): [Command, LogIndex | SynodError][] {
  const reader = new ByteReader(bytes);
  let failure: SynodError | undefined;
  return batch.map((command) => {
    const type = reader.u8();
    if (type === outcomeTypes.applied) return [command, reader.varint()];
    if (type === outcomeTypes.failed) failure = readError(reader);
    if (failure === undefined) throw new DecodeError('an answer repeats an error that it does not contain');
    return [command, failure];
  });
}

function isAlike({ code, message, effect, retryable }: RemoteError, other: RemoteError | undefined): boolean {
  return (
    code === other?.code &&
    message === other.message &&
    effect === other.effect &&
    retryable === other.retryable
  );
}
