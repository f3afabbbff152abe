/** Temporary directories of commands. They hold a copy of all data, so they must not stay behind. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import * as path from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** Runs a function with a new directory, which is removed afterwards, and also when a signal ends the process. */
export async function withTemporaryDirectory<Result>(
  use: (directory: string) => Promise<Result>,
): Promise<Result> {
  const directory = mkdtempSync(path.join(tmpdir(), 'synod-copy-'));
  const remove = (): void => {
    for (const signal of signals) process.off(signal, end);
    // The retries cover a file that is still being created or deleted, or is in use.
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  };
  const end = (signal: NodeJS.Signals): void => {
    remove();
    process.kill(process.pid, signal);
  };
  for (const signal of signals) process.on(signal, end);
  try {
    return await use(directory);
  } finally {
    // Let the event loop poll for I/O before the listeners are removed. A signal that arrived during synchronous work
    // is delivered only at that poll, and would be lost if its listener were gone.
    await nextTurn();
    await nextTurn();
    remove();
  }
}
