/** Reads the bytes of recordings from files or from the gateway. */
import { InvalidArgumentError } from '@synod/core';
import { formatBytes } from '../formatting.js';
import { parseJson, record, text } from '../untrusted.js';

/** The content of a file, and its name for error messages. */
export interface RecordingFile {
  readonly name: string;
  readonly bytes: Uint8Array;
  /** A warning for the user if the file is known to be incomplete. */
  readonly warning?: string | undefined;
}

const bytesMax = 500_000_000;

/** Reads files. Rejects if their total size exceeds the limit. */
export async function readFiles(files: readonly File[]): Promise<readonly RecordingFile[]> {
  const total = files.reduce((sum, { size }) => sum + size, 0);
  if (total > bytesMax)
    throw new InvalidArgumentError(
      `it has ${formatBytes(total)}, but the limit is ${formatBytes(bytesMax)}. Open fewer files, or use synod replay.`,
    );
  return await Promise.all(
    files.map(async (file) => ({ name: file.name, bytes: new Uint8Array(await file.arrayBuffer()) })),
  );
}

/** Downloads the recordings of all reachable nodes. Rejects with the gateway's message if there are none. */
export async function fetchRecording(signal: AbortSignal): Promise<readonly RecordingFile[]> {
  const response = await fetch('v1/recording', { cache: 'no-store', signal }).catch((cause: unknown) => {
    throw new Error('the connection to the gateway failed. Check whether it is still running.', { cause });
  });
  if (response.ok) {
    const missing = response.headers.get('synod-missing-nodes');
    const warning = missing ? `No recording was received from ${missing}.` : undefined;
    const files = await readFiles([new File([await response.blob()], 'the download')]);
    return files.map((file) => ({ warning, ...file }));
  }
  const error = record(record(parseJson(await response.text()))?.error) ?? {};
  throw new Error(text(error, 'message') ?? `the gateway responded with status ${response.status}.`);
}
