/**
 * Writes a state in pieces, and reads it again. The state is flattened to a list of tokens, depth first:
 *
 * - an array `[type, size]` begins a container; it is followed by `size` elements or key-value pairs;
 * - an object is a record that contains only scalars;
 * - anything else is a scalar, a date or a byte array.
 *
 * Each piece consists of a length (four bytes, little-endian), followed by that many bytes of tokens in MessagePack.
 */
import { ByteWriter, DecodeError } from '@synod/core';
import { decode, encode } from './codec.js';
import { type Container, hasKey, isContainer, type Key, type Keyed, setKey, valueAt } from './container.js';
import { beforePush, beforeSet, digestOf } from './digest.js';

const types = { object: 0, map: 1, set: 2, list: 3 } as const;

/** Approximate size at which a piece is complete, in bytes. */
const pieceBytes = 32 * 1024;
/** Maximum number of keys that a record may have and still be written as a single token. */
const recordKeysMax = 32;

/** A container that is being written. */
interface Frame {
  readonly container: Container;
  /** Keys, or elements of an array or set. */
  readonly keys: Iterator<unknown>;
}

/**
 * Writes a state as it was when it was captured.
 *
 * @param root - The state.
 * @param capture - The original values of everything that has changed since the capture.
 * @returns The pieces. Commands may be applied between two of them.
 */
export function* writeState(root: Container, capture: Capture): Generator<Uint8Array> {
  const tokens = new TokenList(capture);
  const frames: Frame[] = [tokens.begin(root)];
  for (let frame = frames.at(-1); frame !== undefined; frame = frames.at(-1)) {
    if (tokens.bytes >= pieceBytes) yield tokens.take();
    const { done, value: key } = frame.keys.next();
    if (done === true) {
      frames.pop();
      continue;
    }
    const value = tokens.valueOf(frame.container, key);
    if (isContainer(value) && !tokens.addRecord(value)) frames.push(tokens.begin(value));
    else if (!isContainer(value)) tokens.add(value);
  }
  yield tokens.take();
}

class TokenList {
  readonly #capture: Capture;
  #tokens: unknown[] = [];
  /** Approximate size of the tokens. */
  bytes = 0;

  constructor(capture: Capture) {
    this.#capture = capture;
  }

  add(value: unknown): void {
    this.#tokens.push(value);
    this.bytes += sizeOf(value);
  }

  /** Begins a container. */
  begin(container: Container): Frame {
    if (Array.isArray(container)) {
      const elements = this.#capture.elements(container);
      this.add([types.list, elements.length]);
      return { container, keys: elements.values() };
    }
    this.add([typeOf(container), this.#capture.size(container)]);
    return { container, keys: this.#capture.keys(container) };
  }

  /** Adds the key, if the container has keys, and returns the value. */
  valueOf(container: Container, key: unknown): unknown {
    if (Array.isArray(container) || container instanceof Set) return key;
    this.add(key);
    return this.#capture.value(container, key as Key);
  }

  /** Adds a container as one token if it is a small object of scalars. */
  addRecord(container: Container): boolean {
    if (Array.isArray(container) || container instanceof Map || container instanceof Set) return false;
    const record = this.#capture.record(container, recordKeysMax);
    if (record === undefined) return false;
    let bytes = 8;
    let keys = 0;
    for (const name in record) {
      const value = record[name];
      if ((typeof value === 'object' && value !== null) || ++keys > recordKeysMax) return false;
      bytes += sizeOf(value) + name.length;
    }
    this.#tokens.push(record);
    this.bytes += bytes;
    return true;
  }

  take(): Uint8Array {
    const body = encode(this.#tokens);
    const piece = new Uint8Array(4 + body.length);
    new DataView(piece.buffer).setUint32(0, body.length, true);
    piece.set(body, 4);
    this.#tokens = [];
    this.bytes = 0;
    return piece;
  }
}

function typeOf(container: Keyed): number {
  if (container instanceof Map) return types.map;
  return container instanceof Set ? types.set : types.object;
}

function sizeOf(value: unknown): number {
  if (typeof value === 'string') return value.length + 2;
  return value instanceof Uint8Array ? value.length + 5 : 9;
}

/** Reads the output of {@link writeState}. The input may be split into chunks at any byte. */
export class StateReader {
  /** Bytes of the incomplete piece. */
  readonly #rest = new ByteWriter();
  readonly #builder = new TreeBuilder();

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
      for (const token of tokens) this.#builder.add(token);
      start = end;
    }
    if (start === 0) return;
    const rest = bytes.slice(start);
    this.#rest.clear();
    this.#rest.raw(rest);
  }

  /**
   * Returns the state.
   *
   * @throws DecodeError when it is incomplete.
   */
  finish(): unknown {
    if (this.#rest.length > 0) throw new DecodeError(`the snapshot ends within a piece`);
    return this.#builder.finish();
  }
}

/** A container that is being read. */
interface OpenContainer {
  readonly container: Container;
  /** Number of elements or pairs that remain to be read. */
  left: number;
  /** The key whose value comes next. */
  key: Key;
  hasKey: boolean;
}

class TreeBuilder {
  readonly #open: OpenContainer[] = [];
  #root: unknown;
  #isComplete = false;

  add(token: unknown): void {
    if (Array.isArray(token)) this.#begin(token);
    else this.#place(token instanceof Uint8Array ? new Uint8Array(token) : token);
  }

  finish(): unknown {
    if (!this.#isComplete) throw new DecodeError('the snapshot is incomplete');
    return this.#root;
  }

  #begin([type, size]: readonly unknown[]): void {
    if (typeof size !== 'number') throw new DecodeError('a container of the snapshot has no size');
    const container = newContainer(type);
    // The digest is built along with the state, so that a large state is not hashed in one long step.
    digestOf(container);
    const parent = this.#open.at(-1);
    this.#open.push({ container, left: size, key: undefined, hasKey: false });
    if (parent === undefined) this.#root = container;
    this.#closeComplete();
  }

  #place(value: unknown): void {
    const open = this.#open.at(-1);
    if (open === undefined) throw new DecodeError('the snapshot continues after its end');
    const { container } = open;
    if (Array.isArray(container)) {
      beforePush(container, value);
      container.push(value);
    } else if (open.hasKey || container instanceof Set) {
      const key = open.hasKey ? open.key : (value as Key);
      beforeSet(container, key, value);
      setKey(container, key, value);
    } else {
      open.key = value as Key;
      open.hasKey = true;
      return;
    }
    open.hasKey = false;
    open.left--;
    this.#closeComplete();
  }

  /** Places each container that is complete into its parent. */
  #closeComplete(): void {
    const open = this.#open.at(-1);
    if (open === undefined || open.left > 0) return;
    this.#open.pop();
    if (this.#open.length === 0) this.#isComplete = true;
    else this.#place(open.container);
  }
}

function newContainer(type: unknown): Container {
  if (type === types.object) return {};
  if (type === types.map) return new Map();
  if (type === types.set) return new Set();
  if (type === types.list) return [];
  throw new DecodeError(`the snapshot contains a container of the unknown type ${String(type)}`);
}

/** Old value of a key that did not exist. */
const absent: unique symbol = Symbol('absent');

interface Kept {
  /** Old values of the keys that have changed. */
  readonly values: Map<Key, unknown>;
  /** Number of keys that were added. */
  added: number;
  /** The original list of keys. Set when the first key is deleted. */
  keys: readonly Key[] | undefined;
}

/**
 * A point-in-time view of the state, so that commands can continue while a snapshot is written. Before each change of a
 * key, its old value is kept. The keys of a container are copied only when a key is deleted. Until then, the container
 * itself lists the original keys in order, followed by any added keys.
 */
export class Capture {
  readonly #keyed = new Map<Keyed, Kept>();
  readonly #lists = new Map<readonly unknown[], readonly unknown[]>();

  /** Saves the old value of a key. Call it before each change. */
  keep(container: Keyed, key: Key, isDeletion: boolean): void {
    let kept = this.#keyed.get(container);
    if (kept === undefined) {
      kept = { values: new Map(), added: 0, keys: undefined };
      this.#keyed.set(container, kept);
    }
    if (isDeletion) kept.keys ??= oldKeys(container, kept);
    if (kept.values.has(key)) return;
    const isOld = hasKey(container, key);
    kept.values.set(key, isOld ? valueAt(container, key) : absent);
    if (!isOld) kept.added++;
  }

  /** Saves the old elements of an array. Call it before each change. */
  keepList(list: readonly unknown[]): void {
    if (!this.#lists.has(list)) this.#lists.set(list, [...list]);
  }

  /**
   * Returns an object as it was at the time of the capture: the object itself if it has not changed, otherwise a copy.
   *
   * @param container - The object.
   * @param keysMax - If a changed object has more keys than this, the result is `undefined` instead of a copy.
   */
  record(container: Record<string, unknown>, keysMax: number): Readonly<Record<string, unknown>> | undefined {
    const kept = this.#keyed.get(container);
    if (kept === undefined) return container;
    const keys = kept.keys ?? oldKeys(container, kept);
    if (keys.length > keysMax) return undefined;
    return Object.fromEntries(keys.map((key) => [String(key), this.value(container, key)]));
  }

  /** Returns the number of keys that a container had. */
  size(container: Keyed): number {
    const { keys, added = 0 } = this.#keyed.get(container) ?? {};
    if (keys !== undefined) return keys.length;
    const isSized = container instanceof Map || container instanceof Set;
    return (isSized ? container.size : Object.keys(container).length) - added;
  }

  /**
   * Returns the keys that a container had at the time of the capture. The container may change during the iteration.
   */
  *keys(container: Keyed): Generator<Key, undefined> {
    let count = 0;
    if (container instanceof Map || container instanceof Set) {
      for (const key of container.keys()) {
        const kept = this.#keyed.get(container);
        if (kept?.keys !== undefined) break;
        if (kept?.values.get(key) === absent) continue;
        count++;
        yield key;
      }
    }
    const kept = this.#keyed.get(container);
    const isComplete = container instanceof Map || container instanceof Set;
    const keys = kept?.keys ?? (isComplete ? [] : oldKeys(container, kept));
    for (; count < keys.length; count++) yield keys[count];
  }

  /** Returns the value that a key had. */
  value(container: Keyed, key: Key): unknown {
    const kept = this.#keyed.get(container);
    return kept?.values.has(key) === true ? kept.values.get(key) : valueAt(container, key);
  }

  /** Returns the elements that an array had. */
  elements(list: readonly unknown[]): readonly unknown[] {
    return this.#lists.get(list) ?? [...list];
  }
}

/** Returns the keys of a container without those that were added. */
function oldKeys(container: Keyed, kept: Kept | undefined): readonly Key[] {
  if (container instanceof Map || container instanceof Set) {
    // Nothing was deleted yet, so the added keys are the last ones.
    const keys: Key[] = [...container.keys()];
    keys.length -= kept?.added ?? 0;
    return keys;
  }
  // Objects list integer keys first, so added keys can be anywhere.
  const keys = Object.keys(container);
  return kept === undefined || kept.added === 0
    ? keys
    : keys.filter((key) => kept.values.get(key) !== absent);
}
