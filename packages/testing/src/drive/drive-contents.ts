/** The directories of a simulated drive. A new directory is durable at once, but the file names in it need a sync. */

import type { Random } from '@synod/core';
import type { DriveFile } from './drive-file.js';

/** Creates an error like those of the platform, with a code such as `ENOENT`. */
export function driveError(code: string, what: string): Error {
  return Object.assign(new Error(`${code}: ${what}`), { code });
}

/** Directories by path. */
export class DriveContents {
  readonly #folders = new Map<string, DriveFolder>([['.', new DriveFolder()]]);

  get folders(): Iterable<DriveFolder> {
    return this.#folders.values();
  }

  find(path: string): DriveFolder | undefined {
    return this.#folders.get(path);
  }

  folder(path: string): DriveFolder {
    const folder = this.#folders.get(path);
    if (folder === undefined) throw driveError('ENOENT', path);
    return folder;
  }

  /** Splits a path into its directory and its file name. */
  locate(path: string): { readonly folder: DriveFolder; readonly name: string } {
    const end = path.lastIndexOf('/');
    return { folder: this.folder(end === -1 ? '.' : path.slice(0, end)), name: path.slice(end + 1) };
  }

  /** Creates a directory and its parents. */
  makeFolder(path: string): void {
    const parts = path.split('/');
    for (let length = 1; length <= parts.length; length++) {
      const part = parts.slice(0, length).join('/');
      if (!this.#folders.has(part)) this.#folders.set(part, new DriveFolder());
    }
  }

  /** Returns the names in a directory. */
  list(path: string): readonly string[] {
    const prefix = path === '.' ? '' : `${path}/`;
    const folders = [...this.#folders.keys()]
      .filter((folder) => folder !== '.' && folder.startsWith(prefix))
      .map((folder) => folder.slice(prefix.length))
      .filter((name) => !name.includes('/'));
    return [...this.folder(path).names, ...folders].reverse();
  }

  /** Returns the paths of all files in ascending order. */
  paths(namesOf: (folder: DriveFolder) => Iterable<string>): string[] {
    const paths: string[] = [];
    for (const [path, folder] of this.#folders) {
      for (const name of namesOf(folder)) paths.push(path === '.' ? name : `${path}/${name}`);
    }
    return paths.sort();
  }

  file(path: string): DriveFile {
    const { folder, name } = this.locate(path);
    const file = folder.find(name);
    if (file === undefined) throw driveError('ENOENT', path);
    return file;
  }

  /** Returns a copy in which unsynced changes are still unsynced. */
  copy(): DriveContents {
    const contents = new DriveContents();
    const copies = new Map<DriveFile, DriveFile>();
    const copyOf = (file: DriveFile) => {
      const copy = copies.get(file) ?? file.copy();
      copies.set(file, copy);
      return copy;
    };
    for (const [path, folder] of this.#folders) contents.#folders.set(path, folder.copy(copyOf));
    return contents;
  }
}

type NameChange =
  | { readonly type: 'create'; readonly name: string; readonly file: DriveFile }
  | { readonly type: 'remove'; readonly name: string }
  | { readonly type: 'rename'; readonly from: string; readonly to: string; readonly file: DriveFile };

/**
 * The names in one directory, and their files: as processes see them, and as they would be after a power loss. Each
 * change is atomic, but `FileSystem` does not promise that unsynced changes reach the disk in their order.
 */
class DriveFolder {
  #durable = new Map<string, DriveFile>();
  #current = new Map<string, DriveFile>();
  #changes: NameChange[] = [];
  #changed = 0;

  /** Names as processes see them. */
  get names(): readonly string[] {
    return [...this.#current.keys()];
  }

  /** Number of changes so far. Read it when a sync starts, and pass it to `sync` when that sync completes. */
  get changed(): number {
    return this.#changed;
  }

  /** Durable names, with their files. */
  get durable(): ReadonlyMap<string, DriveFile> {
    return this.#durable;
  }

  find(name: string): DriveFile | undefined {
    return this.#current.get(name);
  }

  change(change: NameChange): void {
    this.#changes.push(change);
    this.#changed++;
    applyTo(this.#current, change);
  }

  /** Makes changes durable, up to and including change number `changed`. */
  sync(changed: number): void {
    const done = this.#changes.splice(0, Math.max(0, changed - this.#changed + this.#changes.length));
    for (const change of done) applyTo(this.#durable, change);
  }

  /** Simulates a power loss. Any subset of the unsynced changes may be kept. */
  crash(random: Random): void {
    const changes = this.#changes.splice(0);
    const firstLost = random.integer(0, changes.length + 1);
    // With a fork, the number of changes does not affect the caller's later random numbers.
    const later = random.fork('later changes');
    const kept = changes.filter((_, at) => at < firstLost || (at > firstLost && later.chance(0.5)));
    for (const change of kept) applyTo(this.#durable, change);
    this.#current = new Map(this.#durable);
  }

  /** Removes a name durably. */
  lose(name: string): void {
    this.#current.delete(name);
    this.#durable.delete(name);
  }

  /** Returns a copy of the directory, with copies of its files. */
  copy(copyOf: (file: DriveFile) => DriveFile): DriveFolder {
    const copy = new DriveFolder();
    const copied = (names: ReadonlyMap<string, DriveFile>) =>
      new Map([...names].map(([name, file]): [string, DriveFile] => [name, copyOf(file)]));
    copy.#durable = copied(this.#durable);
    copy.#current = copied(this.#current);
    copy.#changed = this.#changed;
    copy.#changes = this.#changes.map((change) =>
      change.type === 'remove' ? change : { ...change, file: copyOf(change.file) },
    );
    return copy;
  }
}

function applyTo(names: Map<string, DriveFile>, change: NameChange): void {
  if (change.type === 'create') names.set(change.name, change.file);
  else if (change.type === 'remove') names.delete(change.name);
  else {
    // If an earlier change was lost, `from` may be missing or name another file.
    names.delete(change.from);
    names.set(change.to, change.file);
  }
}
