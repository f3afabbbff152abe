/** Temporary directories of commands. They hold a copy of all data, so they must not stay behind. */
import { mkdtempSync, readdirSync, rmdirSync, rmSync, unlinkSync } from 'node:fs';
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
    try {
      removeTree(directory);
    } catch {
      // A file is still being created or deleted, or is in use.
      rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
    }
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

/** On Windows, `rmSync` of Node.js 23 to 24.13.0 does nothing if the path has a character outside ASCII. */
function removeTree(directory: string): void {
  for (const entry of readdirSync(directory, { withFileTypes: true }))
    (entry.isDirectory() ? removeTree : unlinkSync)(path.join(directory, entry.name));
  rmdirSync(directory);
}
