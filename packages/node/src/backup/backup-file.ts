/** Reads and writes backup files. */
import * as fs from 'node:fs/promises';
import { InvalidArgumentError, isSynodError } from '@synod/core';
import { describeAsyncValue, parseString } from '@synod/core/toolkit';
import type { CallOptions } from '../calls/call-table.js';
import { checkEmpty, checkMachine, type RestorableMachine } from '../contracts/node-machine.js';
import { checkKind } from '../data-directory/machine-kind.js';
import { writeNewFile } from '../data-directory/new-file.js';
import { limitTask } from '../tasks/limit-task.js';
import { BackupDamagedError, type BackupHeader, BackupReader, type BackupSummary } from './backup-format.js';

/** Bytes in pieces of any size. */
export type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/** Number of bytes per read. */
const readBytes = 1 << 18;

/**
 * Writes a backup to a file and validates it while writing. The file appears when it is complete and durable.
 *
 * @param file - Path of the file; it must not exist.
 * @throws InvalidArgumentError when the file exists.
 * @throws {@link BackupDamagedError} when the bytes are not a complete, valid backup. In that case the file is deleted.
 */
export async function writeBackupFile(
  file: string,
  bytes: Chunks,
  signal?: AbortSignal,
): Promise<BackupSummary> {
  const reader = new BackupReader();
  async function* validated(): AsyncGenerator<Uint8Array> {
    for await (const chunk of bytes) {
      reader.write(chunk);
      yield chunk;
    }
    reader.finish();
  }
  await writeNewFile(file, validated(), signal);
  return reader.finish();
}

/**
 * Returns the bytes of a backup file.
 *
 * @throws InvalidArgumentError when it does not exist.
 */
async function* readBackupFile(file: string): AsyncGenerator<Uint8Array> {
  const handle = await fs.open(parseString(file, 'file'), 'r').catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
    throw new InvalidArgumentError(
      `${file} does not exist: specify a backup that was created with synod backup`,
    );
  });
  yield* handle.createReadStream({ highWaterMark: readBytes });
}

/**
 * Fills an empty `machine` with the content of a backup. It checks every byte, so use it to verify backups too.
 *
 * @param source - Path of the file, or its bytes.
 * @throws {@link BackupDamagedError} when the backup is damaged.
 * @throws InvalidArgumentError when the file is missing or comes from another kind of state machine, or when the
 * machine has kept state that is not empty, or restores its state asynchronously.
 */
export async function readBackup(
  source: string | Chunks,
  machine: RestorableMachine,
  limits?: CallOptions,
): Promise<BackupSummary> {
  return await limitTask({ what: 'readBackup' }, limits, (signal) => readInto(machine, source, signal));
}

async function readInto(machine: RestorableMachine, source: string | Chunks, signal: AbortSignal) {
  checkMachine(machine, ['restore']);
  checkEmpty(machine, 'the backup');
  const restore = machine.restore();
  checkSynchronous('restore', restore);
  const bytes = typeof source === 'object' ? source : readBackupFile(source);
  let offset = 0;
  const reader = new BackupReader({
    header: ({ machineKind }) => checkKind('the backup', machineKind, machine.machineKind),
    // Copy the chunk, because it is valid only during this call and the state machine may keep it.
    chunk: (state) => checkSynchronous('write', restore.write(new Uint8Array(state))),
  });
  try {
    for await (const chunk of bytes) {
      signal.throwIfAborted();
      reader.write(chunk);
    }
    const summary = reader.finish();
    offset = summary.fileBytes;
    checkSynchronous('finish', restore.finish());
    return summary;
  } catch (error) {
    if (!isSynodError(error) || error.code !== 'DECODE_FAILED') throw error;
    throw new BackupDamagedError(
      offset,
      `its frames are valid, but the state that they contain is not: ${error.message}`,
    );
  }
}

/** Refuses a method that does its work later, because the machine would still be empty when its state is stored. */
function checkSynchronous(method: string, result: unknown): void {
  const late = describeAsyncValue(result);
  if (late === undefined) return;
  throw new InvalidArgumentError(
    `${method}() of the state machine returned ${late}: make it a synchronous function, which finishes its work before it returns`,
  );
}

/** Returns the header of a backup file, without reading the whole file. */
export async function readBackupHeader(file: string): Promise<BackupHeader> {
  const headers: BackupHeader[] = [];
  const reader = new BackupReader({ header: (header) => headers.push(header) });
  for await (const chunk of readBackupFile(file)) {
    reader.write(chunk);
    if (headers.length > 0) break;
  }
  return headers[0] ?? reader.finish().header;
}
