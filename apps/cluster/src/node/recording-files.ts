/**
 * Stores a node's recording as a ring of files. Each file begins with a checkpoint, and the oldest files are deleted to
 * stay within the size limit. Writes are asynchronous and are not synced, so they never delay the node.
 */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import type { NodeId } from '@synod/core';

/** Location and size limit of a node's recording. */
export interface RecordingPolicy {
  /** Directory of the files. Several nodes can share it. */
  readonly directory: string;
  /** Maximum total size of the node's files, including those of earlier starts, in bytes. */
  readonly bytesMax: number;
}

/** A file of the ring. */
export interface RecordingFile {
  readonly path: string;
  /** Sequence number of the run. Each start of the node begins a new run. */
  readonly run: number;
  /** Number of the file within its run. */
  readonly part: number;
  bytes: number;
  /** Time of the last write, by `Date.now()`. */
  writtenMs: number;
}

/** File name extension of recordings. */
export const recordingExtension = '.synodrec';

/**
 * Space that must stay free when a file begins. On a full disk, the write-ahead log releases its reserve, and the
 * recording must not take that space.
 */
const freeBytesMin = 16 * 1024 * 1024;

/** The files of one node. Calls of `append` and `close` must not overlap. */
export class RecordingFiles {
  /** Number of the current run: one more than the highest run number in the directory. */
  readonly run: number;
  readonly #node: NodeId;
  readonly #policy: RecordingPolicy;
  /** Oldest first. */
  readonly #files: RecordingFile[];
  #open: { readonly file: RecordingFile; readonly handle: fs.FileHandle } | undefined;
  #parts = 0;

  private constructor(node: NodeId, policy: RecordingPolicy, files: RecordingFile[]) {
    this.#node = node;
    this.#policy = policy;
    this.#files = files;
    this.run = (files.at(-1)?.run ?? 0) + 1;
  }

  /**
   * Creates the directory if necessary, and finds the files of earlier starts.
   *
   * @throws Error of the file system.
   */
  static async open(node: NodeId, policy: RecordingPolicy): Promise<RecordingFiles> {
    await fs.mkdir(policy.directory, { recursive: true });
    const files: RecordingFile[] = [];
    for (const name of await fs.readdir(policy.directory)) {
      const [, owner, run, part, extension] = /^(.+)\.(\d{1,9})\.(\d{1,9})(\.\w+)$/.exec(name) ?? [];
      if (owner !== node || extension !== recordingExtension) continue;
      const file = path.join(policy.directory, name);
      const { size, mtimeMs } = await fs.stat(file);
      files.push({ path: file, run: Number(run), part: Number(part), bytes: size, writtenMs: mtimeMs });
    }
    files.sort((left, right) => left.run - right.run || left.part - right.part);
    return new RecordingFiles(node, policy, files);
  }

  /** Appends a block. A checkpoint begins a new file. Other blocks are dropped while no file is open. */
  async append(block: Uint8Array, isCheckpoint: boolean): Promise<void> {
    if (isCheckpoint) await this.#beginFile(block.length);
    if (this.#open === undefined) return;
    const { file, handle } = this.#open;
    try {
      await this.#deleteOldest(block.length);
      await handle.writeFile(block);
    } catch (error) {
      await this.close();
      if (file.bytes > 0) await fs.truncate(file.path, file.bytes);
      else await fs.rm(this.#files.pop()?.path ?? file.path);
      throw error;
    }
    file.bytes += block.length;
    file.writtenMs = Date.now();
  }

  /**
   * Returns the newest files, oldest first. Stops adding older files once their total size reaches `bytes`, or at a
   * file that was last written before `sinceMs`.
   */
  newest(bytes: number, sinceMs: number): readonly RecordingFile[] {
    const selected: RecordingFile[] = [];
    let total = 0;
    for (const file of [...this.#files].reverse()) {
      if (total >= bytes || (total > 0 && file.writtenMs < sinceMs)) break;
      if (file.bytes > 0) selected.unshift({ ...file });
      total += file.bytes;
    }
    return selected;
  }

  /** Closes the current file. */
  async close(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    await open?.handle.close();
  }

  async #beginFile(checkpointBytes: number): Promise<void> {
    await this.close();
    const { directory } = this.#policy;
    const part = ++this.#parts;
    const name = `${this.#node}.${this.run}.${part}${recordingExtension}`;
    const file = { path: path.join(directory, name), run: this.run, part, bytes: 0, writtenMs: Date.now() };
    await fs.mkdir(directory, { recursive: true });
    const { bavail, bsize } = await fs.statfs(directory);
    if (bavail * bsize < checkpointBytes + freeBytesMin) throw new Error('the disk is almost full');
    // Only the owner may read the file, because it contains keys and values.
    this.#open = { file, handle: await fs.open(file.path, 'wx', 0o600) };
    this.#files.push(file);
  }

  async #deleteOldest(neededBytes: number): Promise<void> {
    let total = this.#files.reduce((sum, { bytes }) => sum + bytes, neededBytes);
    for (const oldest of this.#files.slice(0, -1)) {
      if (total <= this.#policy.bytesMax) return;
      await fs.rm(oldest.path, { force: true });
      this.#files.shift();
      total -= oldest.bytes;
    }
  }
}

/** Reads files up to their listed sizes, and skips those that have been deleted in the meantime. */
export async function* readFiles(files: readonly RecordingFile[]): AsyncGenerator<Uint8Array> {
  for (const file of files) {
    const handle = await fs.open(file.path).catch(() => undefined);
    if (handle !== undefined) yield* handle.createReadStream({ end: file.bytes - 1 });
  }
}
