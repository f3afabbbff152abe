/**
 * Keeps the addresses of the members in a file beside the log. A node may stop before it learns that the entry with the
 * addresses is committed. Without this file, the node could not find the other nodes after a restart.
 */
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { KnownMembers } from './peer-addresses.js';

/** The file in the directory of one node. */
export class AddressFile {
  readonly #path: string;
  #text = '';
  #isWriting = false;
  #isEnabled = false;

  /** @param directory - The data directory of the node. */
  constructor(directory: string) {
    this.#path = join(directory, 'members.json');
  }

  /** Returns the saved members; `undefined` if there are none, or the file is damaged. */
  async read(): Promise<KnownMembers | undefined> {
    try {
      const known = JSON.parse(await readFile(this.#path, 'utf8')) as KnownMembers;
      return Array.isArray(known.members) && typeof known.index === 'number' ? known : undefined;
    } catch {
      return undefined;
    }
  }

  /** Saves the members in the background. A failed write does not affect the running node, and is retried later. */
  save(known: KnownMembers): void {
    const text = JSON.stringify(known);
    if (text === this.#text) return;
    this.#text = text;
    if (this.#isEnabled && !this.#isWriting) void this.#write();
  }

  /**
   * Enables writing. Nothing is written before this call, so that a node that fails its startup checks does not
   * overwrite the saved addresses.
   */
  async enable(): Promise<void> {
    this.#isEnabled = true;
    await this.#write();
  }

  async #write(): Promise<void> {
    this.#isWriting = true;
    try {
      for (let written = ''; written !== this.#text; ) {
        written = this.#text;
        await writeFile(`${this.#path}.new`, written, { flush: true });
        await rename(`${this.#path}.new`, this.#path);
      }
    } catch {
      this.#text = '';
    }
    this.#isWriting = false;
  }
}
