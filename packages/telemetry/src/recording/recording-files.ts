/**
 * Stores a node's recording as a ring of files. Each file begins with a checkpoint, and the oldest files are deleted to
 * stay within the size limit. Writes are asynchronous and are not synced, so they never delay the node.
 *
 * A crash loop must not evict the recording of its first crash. So each run (one start of the node) writes its number
 * to a marker file, and removes the marker when it stops normally. If a marker already exists, it names the run that
 * crashed first. The new run leaves that marker unchanged until the crash loop is over (`stableMs`). If it needs space
 * meanwhile, it deletes the newest files of that crashed run last.
 */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import type { NodeId } from '@synod/core';
import { diskSpaceOf, ownerOnly, retryWhileInUse } from '@synod/node/internal';

/** Where and how much a node records. */
export interface RecordOptions {
  /** Directory of the files, which contain all commands. Several nodes can share it. */
  readonly directory: string;
  /** Maximum total size of the node's files in bytes, at least 4096. The oldest are deleted. Default 256 MiB. */
  readonly bytesMax?: number | undefined;
}

/** The options with their defaults applied. Files from earlier runs count towards `bytesMax`. */
export type RecordingPolicy = RecordOptions & { readonly bytesMax: number };

/**
 * The node that a recording belongs to, and the random id (`incarnation`) of its data directory. That id is abbreviated,
 * because it is part of the file names, which appear in events about failed writes.
 */
export interface RecordingOwner {
  readonly node: NodeId;
  readonly incarnation: string;
}

/** A file of the ring. */
export interface RecordingFile {
  readonly path: string;
  /** Sequence number of the run. Each start of the node begins a new run. */
  readonly run: number;
  /** Number of the file within its run. */
  readonly part: number;
  /** Abbreviated id of the data directory that the node used. */
  readonly incarnation: string;
  bytes: number;
  /** Time of the last write, by `Date.now()`. */
  writtenMs: number;
}

/** File name extension of recordings. */
export const recordingExtension = '.synodrec';

/**
 * Disk space that must stay free when a file begins. On a full disk, the write-ahead log frees space that it had
 * reserved for its own writes, and the recording must not use up that space.
 */
const freeBytesMin = 16 * 1024 * 1024;
/** Uptime after which a crash loop counts as over. */
const stableMs = 10 * 60_000;

/** The files of one node. Calls of `append` and `end` must not overlap. */
export class RecordingFiles {
  /** Number of the current run: one more than the highest run number in the directory. */
  readonly run: number;
  readonly #owner: RecordingOwner;
  readonly #policy: RecordingPolicy;
  /** Oldest first. */
  readonly #files: RecordingFile[];
  readonly #markerPath: string;
  readonly #startedMs = performance.now();
  /** The newest files of the run that crashed first, oldest first. Empty if the marker names the current run. */
  #firstCrash: readonly RecordingFile[] = [];
  #open: { readonly file: RecordingFile; readonly handle: fs.FileHandle } | undefined;
  #parts = 0;

  private constructor(owner: RecordingOwner, policy: RecordingPolicy, files: RecordingFile[]) {
    this.#owner = owner;
    this.#markerPath = path.join(policy.directory, `${owner.node}.unfinished-run`);
    this.#policy = policy;
    this.#files = files;
    this.run = (files.at(-1)?.run ?? 0) + 1;
  }

  /**
   * Creates the directory if necessary, and finds the files of earlier starts.
   *
   * @throws Error of the file system.
   */
  static async open(owner: RecordingOwner, policy: RecordingPolicy): Promise<RecordingFiles> {
    await fs.mkdir(policy.directory, { recursive: true, mode: ownerOnly.directory });
    const files: RecordingFile[] = [];
    for (const name of await fs.readdir(policy.directory)) {
      const [, node, run, part, incarnation = '', extension] =
        /^(.+)\.(\d{1,9})\.(\d{1,9})-(\w+)(\.\w+)$/.exec(name) ?? [];
      if (node !== owner.node || extension !== recordingExtension) continue;
      const file = path.join(policy.directory, name);
      const { size, mtimeMs } = await fs.stat(file);
      files.push({
        path: file,
        run: Number(run),
        part: Number(part),
        incarnation,
        bytes: size,
        writtenMs: mtimeMs,
      });
    }
    files.sort((left, right) => left.run - right.run || left.part - right.part);
    const ring = new RecordingFiles(owner, policy, files);
    await ring.#findFirstCrash();
    return ring;
  }

  /** Appends blocks. If the first is a checkpoint, they begin a new file. Other blocks are dropped while no file is open. */
  async append(blocks: Uint8Array[], isCheckpoint: boolean): Promise<void> {
    const bytes = blocks.reduce((sum, { length }) => sum + length, 0);
    if (isCheckpoint) await this.#beginFile(bytes);
    if (this.#open === undefined) return;
    const { file, handle } = this.#open;
    try {
      await this.#deleteOldest(bytes);
      const { bytesWritten } = await handle.writev(blocks);
      if (bytesWritten < bytes) throw new Error(`the disk accepted only ${bytesWritten} of ${bytes} bytes`);
    } catch (error) {
      await this.#close();
      if (file.bytes > 0) await fs.truncate(file.path, file.bytes);
      else await fs.rm(this.#files.pop()?.path ?? file.path);
      throw error;
    }
    file.bytes += bytes;
    file.writtenMs = Date.now();
  }

  /**
   * Returns the newest files, oldest first. Stops adding older files once their total size reaches `bytes`, or at a
   * file that was last written before `sinceMs`.
   */
  newest(bytes: number, sinceMs: number): readonly RecordingFile[] {
    return newestOf(this.#ownFiles(), bytes, sinceMs).map((file) => ({ ...file }));
  }

  /** Ends the run. If the node has failed, the next start treats the run as a crash. */
  async end(hasFailed: boolean): Promise<void> {
    await this.#close();
    if (!hasFailed && this.#firstCrash.length === 0)
      await retryWhileInUse(() => fs.rm(this.#markerPath, { force: true }));
  }

  /** Omits the files of other data directories, which may contain the keys and values of another cluster. */
  #ownFiles(): readonly RecordingFile[] {
    return this.#files.filter(({ incarnation }) => incarnation === this.#owner.incarnation);
  }

  async #findFirstCrash(): Promise<void> {
    const marked = Number(await fs.readFile(this.#markerPath, 'utf8').catch(() => undefined));
    const files = this.#ownFiles().filter(({ run }) => run === marked);
    this.#firstCrash = newestOf(files, this.#policy.bytesMax / 4, 0);
    if (this.#firstCrash.length === 0) await this.#markRun();
  }

  async #markRun(): Promise<void> {
    this.#firstCrash = [];
    // A full disk must not prevent the node from starting.
    await fs.writeFile(this.#markerPath, String(this.run), { mode: ownerOnly.file }).catch(() => {});
  }

  async #close(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    await open?.handle.close();
  }

  async #beginFile(neededBytes: number): Promise<void> {
    await this.#close();
    if (this.#firstCrash.length > 0 && performance.now() - this.#startedMs >= stableMs) await this.#markRun();
    const { node, incarnation } = this.#owner;
    const { directory } = this.#policy;
    const part = ++this.#parts;
    const name = `${node}.${this.run}.${part}-${incarnation}${recordingExtension}`;
    const file = {
      path: path.join(directory, name),
      run: this.run,
      part,
      incarnation,
      bytes: 0,
      writtenMs: Date.now(),
    };
    await fs.mkdir(directory, { recursive: true, mode: ownerOnly.directory });
    const { freeBytes } = diskSpaceOf(await fs.statfs(directory));
    if (freeBytes < neededBytes + freeBytesMin) throw new Error('the disk is almost full');
    // Only the owner may read the file, because it contains keys and values.
    this.#open = { file, handle: await fs.open(file.path, 'wx', ownerOnly.file) };
    this.#files.push(file);
  }

  async #deleteOldest(neededBytes: number): Promise<void> {
    let total = this.#files.reduce((sum, { bytes }) => sum + bytes, neededBytes);
    const rank = (file: RecordingFile) => Number(this.#firstCrash.includes(file));
    for (const oldest of this.#files.slice(0, -1).sort((left, right) => rank(left) - rank(right))) {
      if (total <= this.#policy.bytesMax) return;
      await retryWhileInUse(() => fs.rm(oldest.path, { force: true }));
      this.#files.splice(this.#files.indexOf(oldest), 1);
      total -= oldest.bytes;
    }
  }
}

function newestOf(files: readonly RecordingFile[], bytes: number, sinceMs: number): readonly RecordingFile[] {
  const selected: RecordingFile[] = [];
  let total = 0;
  for (const file of [...files].reverse()) {
    if (total >= bytes || (total > 0 && file.writtenMs < sinceMs)) break;
    if (file.bytes > 0) selected.unshift(file);
    total += file.bytes;
  }
  return selected;
}

/** Reads files up to their listed sizes, and skips those that have been deleted in the meantime. */
export async function* readFiles(files: readonly RecordingFile[]): AsyncGenerator<Uint8Array> {
  for (const file of files) {
    const handle = await fs.open(file.path).catch(() => undefined);
    if (handle !== undefined) yield* handle.createReadStream({ end: file.bytes - 1 });
  }
}
