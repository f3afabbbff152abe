/**
 * Ensures that only one process uses a directory. Node.js has no flock, so a file `lock` names the owner. The file is
 * created exclusively, and deleted when the storage is closed. After a crash the file remains; the next process takes
 * the lock over if the owner has certainly ended.
 *
 * Limitation: the lock cannot check an owner that runs on another host, or in another process
 * namespace with the same host name (two containers that share a directory). In the first case the lock is refused. In
 * the second case the owner would be considered dead, so a directory must be used by one container only.
 */

import { readdirSync, readFileSync } from 'node:fs';
import { link, open, readFile, realpath, rm } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { threadId } from 'node:worker_threads';
import { hasCode, StorageLockedError } from '../errors.js';

const lockName = 'lock';
const takeoverName = 'lock.takeover';
/** Error codes of file systems without hard links. */
const linkUnsupportedCodes = ['EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS'];

interface Holder {
  readonly pid: number;
  readonly host: string;
  /** Start time of the process, in a unit of the platform; empty where it is not available. */
  readonly started: string;
  /** `performance.timeOrigin` of the process, which all its threads share. */
  readonly origin?: number;
}

/**
 * Directories that this process has locked. The process id in the file is not sufficient for this, because a restarted
 * container often reuses the same process id.
 */
const lockedHere = new Set<string>();

/**
 * Locks a directory for this process.
 *
 * @param directory - An existing directory.
 * @returns Function that releases the lock.
 * @throws {@link StorageLockedError} when the directory is locked by another process or by another storage in this
 * process.
 */
export async function lockDirectory(directory: string): Promise<() => Promise<void>> {
  const folder = await realpath(directory);
  if (lockedHere.has(folder)) {
    throw new StorageLockedError(
      `${directory} is already open in this process: close the open storage first`,
    );
  }
  lockedHere.add(folder);
  const path = join(folder, lockName);
  try {
    if (!(await create(path))) await takeOver(folder, directory);
  } catch (error) {
    lockedHere.delete(folder);
    throw error;
  }
  return async () => {
    if (!lockedHere.delete(folder)) return;
    await rm(path, { force: true });
  };
}

/**
 * Replaces the lock file of a dead owner. A second lock file prevents two processes from doing this at the same time.
 */
async function takeOver(folder: string, directory: string): Promise<void> {
  const path = join(folder, lockName);
  checkHolderEnded(await readHolder(path), directory);
  const takeover = join(folder, takeoverName);
  if (!(await create(takeover))) {
    throw new StorageLockedError(
      `another process is taking over ${directory}: try again; if none is running, remove ${takeover}`,
    );
  }
  try {
    // Check again: another process may have taken the lock over since the first check.
    checkHolderEnded(await readHolder(path), directory);
    await rm(path, { force: true });
    if (!(await create(path)))
      throw new StorageLockedError(`${directory} was opened by another process just now`);
  } finally {
    await rm(takeover, { force: true });
  }
}

function checkHolderEnded(holder: Holder | 'gone' | 'unknown', directory: string): void {
  if (holder === 'gone') return;
  if (holder === 'unknown') {
    throw new StorageLockedError(
      `${directory} is locked, but its file ${lockName} does not name the process: if you are certain that no process uses the directory, remove the file`,
    );
  }
  const { pid, host, started, origin } = holder;
  if (host !== hostname()) {
    throw new StorageLockedError(
      `${directory} is locked by process ${pid} on host ${host}, but this host is ${hostname()}: if you are certain that the process has ended, remove the file ${lockName} in the directory`,
    );
  }
  if (pid === process.pid && origin === performance.timeOrigin) {
    throw new StorageLockedError(
      `${directory} is open in another thread of this process, or in another copy of this package: close that storage first. If its thread has ended, remove the file ${lockName} in the directory`,
    );
  }
  if (pid === process.pid || !isAlive(pid) || isZombie(pid)) return;
  const startedNow = startOf(pid);
  if (started !== '' && startedNow !== '' && started !== startedNow) return;
  throw new StorageLockedError(
    `${directory} is open in process ${pid}: stop that process first, or use another directory`,
  );
}

/**
 * Creates a lock file that names this process. Returns `false` if the file exists. If the file system supports hard
 * links, other processes never see a partly written file.
 */
async function create(path: string): Promise<boolean> {
  const holder: Holder = {
    pid: process.pid,
    host: hostname(),
    started: startOf(process.pid),
    origin: performance.timeOrigin,
  };
  const temporaryPath = `${path}.${process.pid}.${threadId}`;
  await rm(temporaryPath, { force: true });
  await writeSynced(temporaryPath, holder);
  try {
    await link(temporaryPath, path);
    return true;
  } catch (error) {
    if (hasCode(error, 'EEXIST')) return false;
    if (!hasCode(error, ...linkUnsupportedCodes)) throw error;
    return await createDirectly(path, holder);
  } finally {
    await rm(temporaryPath, { force: true });
  }
}

async function createDirectly(path: string, holder: Holder): Promise<boolean> {
  try {
    await writeSynced(path, holder);
    return true;
  } catch (error) {
    if (hasCode(error, 'EEXIST')) return false;
    throw error;
  }
}

async function writeSynced(path: string, holder: Holder): Promise<void> {
  const file = await open(path, 'wx');
  try {
    await file.writeFile(`${JSON.stringify(holder)}\n`);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Reads the owner of a lock: `gone` if there is no file, `unknown` if its content is invalid. */
async function readHolder(path: string): Promise<Holder | 'gone' | 'unknown'> {
  try {
    const holder: unknown = JSON.parse(await readFile(path, 'utf8'));
    return isHolder(holder) ? holder : 'unknown';
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return 'gone';
    if (error instanceof SyntaxError) return 'unknown';
    throw error;
  }
}

function isHolder(value: unknown): value is Holder {
  if (typeof value !== 'object' || value === null) return false;
  if (!('pid' in value) || !('host' in value) || !('started' in value)) return false;
  return typeof value.pid === 'number' && typeof value.host === 'string' && typeof value.started === 'string';
}

function isAlive(pid: number): boolean {
  if (!Number.isSafeInteger(pid) || pid <= 0) return false;
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return !hasCode(error, 'ESRCH');
  }
}

/**
 * Returns whether a process has ended but was not reaped by its parent. Such a zombie still accepts signals, and in a
 * container without an init process it remains forever. If it still has other threads, for example one that waits for
 * the disk, it can still write and does not count as ended.
 */
function isZombie(pid: number): boolean {
  if (statOf(pid)[0] !== 'Z') return false;
  try {
    return readdirSync(`/proc/${pid}/task`).length <= 1;
  } catch {
    // The process was reaped in the meantime.
    return true;
  }
}

/**
 * Returns the start time of a process (on Linux, in ticks since boot), which tells apart two processes that have had
 * the same id.
 */
function startOf(pid: number): string {
  return statOf(pid)[19] ?? '';
}

/**
 * Returns the fields of `/proc/PID/stat`, starting with the third (see proc_pid_stat(5)). Empty on platforms other than
 * Linux.
 */
function statOf(pid: number): readonly string[] {
  if (process.platform !== 'linux') return [];
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // The process name in field 2 may contain spaces and parentheses, so start after its last parenthesis.
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  } catch {
    return [];
  }
}
