/** A small table of strings outside the key space, for server configuration. */
import type { MetadataEntry } from './control-command.js';
import { hashOfText } from './state-digest.js';

/** Names and values, in the order of their creation. */
export class MetadataTable {
  /** Number of commands that have set entries. */
  version = 0;
  /** Sum of the hashes of all entries. */
  hash = 0;
  /** Total length of all names and values. */
  length = 0;
  readonly entries = new Map<string, string>();

  /** Sets or removes an entry. */
  set([name, value]: MetadataEntry): void {
    this.#account(name, -1);
    if (value === undefined) this.entries.delete(name);
    else this.entries.set(name, value);
    this.#account(name, 1);
  }

  #account(name: string, sign: 1 | -1): void {
    const value = this.entries.get(name);
    if (value === undefined) return;
    this.length += sign * (name.length + value.length);
    this.hash = (this.hash + sign * hashOfText(`${name.length} ${name}${value}`)) >>> 0;
  }
}
