/**
 * Writes a state in pieces, and reads it again. The state is flattened to a list of tokens, depth first:
 *
 * - an array `[type, size]` begins a container; it is followed by `size` elements or key-value pairs;
 * - an object is a record: a small plain object that contains only scalars, written as a single token;
 * - anything else is a scalar, a date or a byte array.
 *
 * Each piece consists of a length (four bytes, little-endian), followed by that many bytes of tokens in MessagePack.
 */
import { ByteWriter, DecodeError, type StateMachineRestore } from '@synod/core';
import { decode, encode } from './codec.js';
import {
  type Container,
  containerTypes,
  isContainer,
  type Key,
  type Keyed,
  membersOf,
  setKey,
  valueAt,
} from './container.js';
import { beforeSet, beforeSplice, digestOf } from './digest.js';
import { plainSize } from './plain-data.js';

const types = Object.values(containerTypes);
/** Approximate size at which a piece is complete, in bytes. */
const pieceBytes = 32 * 1024;
/** Maximum number of keys that a record may have and still be written as a single token. */
const recordKeysMax = 32;

/**
 * Preserves the state of one moment, so that commands can continue while a snapshot is written. Keeps the old value of
 * everything that has changed since.
 */
export class Capture {
  readonly #values = new Map<Keyed, Map<Key, unknown>>();
  readonly #members = new Map<Container, readonly unknown[]>();

  /** Saves the old value of a key. Call it before each change. */
  keepValue(container: Keyed, key: Key): void {
    const values = this.#values.get(container) ?? new Map<Key, unknown>();
    if (!values.has(key)) this.#values.set(container, values.set(key, valueAt(container, key)));
  }

  /** Saves the old keys or elements. Call it before a key is added or deleted, and before an array changes. */
  keepMembers(container: Container): void {
    this.#members.set(container, this.members(container));
  }

  /** Returns the keys that an object or map had, or the elements of an array or set. */
  members(container: Container): readonly unknown[] {
    return this.#members.get(container) ?? membersOf(container);
  }

  /** Returns the value that a key had. */
  value(container: Keyed, key: Key): unknown {
    const values = this.#values.get(container);
    return values?.has(key) === true ? values.get(key) : valueAt(container, key);
  }

  /** Returns the captured content of an object, or `undefined` if it has too many keys or a non-scalar value. */
  record(object: Keyed, names: readonly Key[]): Keyed | undefined {
    if (names.length > recordKeysMax) return undefined;
    const isChanged = this.#values.has(object);
    const old = isChanged
      ? Object.fromEntries(names.map((name) => [name, this.value(object, name)]))
      : object;
    return Object.values(old).some((value) => typeof value === 'object' && value !== null) ? undefined : old;
  }
}

/** Writes a state as it was when it was captured. Commands may be applied between two pieces. */
export function* writeState(root: Keyed, capture: Capture): Generator<Uint8Array> {
  let tokens: unknown[] = [];
  let bytes = 0;
  /** The containers that are being written, each with its remaining keys or elements. */
  const open: { readonly keyed: Keyed | undefined; readonly members: Iterator<unknown> }[] = [];
  const add = (value: unknown) => {
    const token = isContainer(value) ? begin(value) : value;
    tokens.push(token);
    bytes += plainSize(token);
  };
  const begin = (container: Container) => {
    const type = types.reduce((found, each, at) => (container instanceof each ? at : found), 0);
    const members = capture.members(container);
    const keyed = Array.isArray(container) || container instanceof Set ? undefined : container;
    const isRecord = keyed !== undefined && types[type] === Object && container !== root;
    const record = isRecord ? capture.record(keyed, members as Key[]) : undefined;
    if (record === undefined) open.push({ keyed, members: members.values() });
    return record ?? [type, members.length];
  };
  add(root);
  for (let last = open.at(-1); last !== undefined; last = open.at(-1)) {
    const { done, value: member } = last.members.next();
    if (done === true) open.pop();
    else add(member);
    if (done !== true && last.keyed !== undefined) add(capture.value(last.keyed, member as Key));
    if (bytes < pieceBytes && open.length > 0) continue;
    const body = encode(tokens);
    const piece = new Uint8Array(4 + body.length);
    new DataView(piece.buffer).setUint32(0, body.length, true);
    piece.set(body, 4);
    tokens = [];
    bytes = 0;
    yield piece;
  }
}

/** A container that is being read. */
interface OpenContainer {
  readonly container: Container;
  /** Number of elements, keys and values that remain to be read. */
  left: number;
  /** The key that was read last. */
  key: Key;
}

/** Reads the output of {@link writeState}. The input may be split into chunks at any byte. */
export class StateReader implements StateMachineRestore {
  readonly #restored: (root: Keyed) => void;
  /** Bytes of the incomplete piece. */
  readonly #rest = new ByteWriter();
  readonly #open: OpenContainer[] = [];
  /** Set when the state is complete. */
  #root: Container | undefined;

  /** @param restored - Receives the state from {@link StateReader.finish}. */
  constructor(restored: (root: Keyed) => void) {
    this.#restored = restored;
  }

  /**
   * Reads the next bytes.
   *
   * @throws DecodeError when the bytes are damaged.
   */
  write(chunk: Uint8Array): void {
    this.#rest.raw(chunk);
    const bytes = this.#rest.view();
    const view = new DataView(bytes.buffer, bytes.byteOffset);
    let start = 0;
    while (start + 4 <= bytes.length) {
      const end = start + 4 + view.getUint32(start, true);
      if (end > bytes.length) break;
      const tokens = decode(bytes.subarray(start + 4, end));
      if (!Array.isArray(tokens)) throw new DecodeError('a piece of the snapshot is not a list of tokens');
      for (const token of tokens)
        if (Array.isArray(token)) this.#begin(token);
        else this.#place(token instanceof Uint8Array ? new Uint8Array(token) : token);
      start = end;
    }
    if (start === 0) return;
    const rest = bytes.slice(start);
    this.#rest.clear();
    this.#rest.raw(rest);
  }

  /**
   * Passes the complete state to the `restored` callback.
   *
   * @throws DecodeError when it is incomplete.
   */
  finish(): void {
    if (this.#rest.length > 0 || this.#root === undefined)
      throw new DecodeError('the snapshot is incomplete');
    if (Array.isArray(this.#root)) throw new DecodeError('the snapshot does not contain an object');
    this.#restored(this.#root);
  }

  #begin([type, size]: readonly unknown[]): void {
    const Type: (new () => object) | undefined = types[Number(type)];
    if (Type === undefined || typeof size !== 'number')
      throw new DecodeError(
        `a container of the snapshot has the type ${String(type)} and the size ${String(size)}`,
      );
    const container = new Type() as Container;
    // Start the digest while the container is empty. `#place` updates it, so a large state is not hashed all at once.
    digestOf(container);
    this.#open.push({ container, left: Type === Object || Type === Map ? 2 * size : size, key: undefined });
    if (size === 0) this.#close(container);
  }

  #place(value: unknown): void {
    const open = this.#open.at(-1);
    if (open === undefined) throw new DecodeError('the snapshot continues after its end');
    const { container } = open;
    const isSet = container instanceof Set;
    if (isSet || open.left % 2 === 0) open.key = value as Key;
    if (Array.isArray(container)) {
      beforeSplice(container, container.length, 0, [value]);
      container.push(value);
    } else if (isSet || open.left % 2 === 1) {
      beforeSet(container, open.key, value);
      setKey(container, open.key, value);
    }
    if (--open.left === 0) this.#close(container);
  }

  /** Places a complete container into its parent. */
  #close(container: Container): void {
    this.#open.pop();
    if (this.#open.length === 0) this.#root = container;
    else this.#place(container);
  }
}
