/**
 * Encodes a large message in short steps, so that it does not block the event loop. Each step passes a part of the
 * message, such as some elements of a list, to the ordinary encoder, and produces one piece of the output. The cost of
 * encoding is estimated in bytes and called "weight". This file also has a pool of buffers for the pieces.
 */
import type { Steps } from '@synod/core';
import {
  encodeFrame,
  type Field,
  isOmitted,
  type Message,
  type MessageType,
  prefixBytes,
} from '@synod/etcd-client/internal/wire';
import { encodeJson } from './json.js';

/** The pieces of a message that have been encoded so far, and their total size. */
export class Pieces {
  readonly list: (Buffer | string)[] = [];
  bytes = 0;

  /** Appends a piece, or replaces the empty placeholder at `position`. Returns the piece's position. */
  add(piece: Buffer | string, position = this.list.length): number {
    const bytes = typeof piece === 'string' ? Buffer.from(piece) : piece;
    this.list[position] = bytes;
    this.bytes += bytes.length;
    return position;
  }
}

/** Elements of a field that are encoded in one step, or one message that needs several steps. */
type Part = { readonly values: unknown[] } | { readonly type: MessageType; readonly message: Message };

/** Encoding an element of a list takes about as long as encoding this many bytes. */
const elementWeight = 1024;
/** Weight that is encoded in one step. */
export const stepWeight = 512 * 1024;
const elementWeightMax = 4 * stepWeight;

/** Estimates the work of encoding a message, in bytes. Stops early once it exceeds `weightMax`. */
export function weightOf(type: MessageType, message: object, weightMax: number): number {
  let weight = 0;
  for (const field of type.fields) {
    // A single number, which has the wire type 0, weighs nothing. Looking it up would take most of the time.
    if ((field.tag & 7) === 0 && !field.isRepeated) continue;
    const value = (message as Message)[field.property];
    if (!field.isRepeated) weight += weightOfValue(field, value, weightMax - weight);
    else if (Array.isArray(value)) {
      weight += value.length * elementWeight;
      for (let index = 0; index < value.length && weight <= weightMax; index++)
        weight += weightOfValue(field, value[index], weightMax - weight);
    }
  }
  return weight;
}

/** Encodes a message with the prefix of gRPC. */
export function* encodeFrameInSteps(type: MessageType, message: object, pieces: Pieces): Steps<void> {
  const prefix = Buffer.alloc(prefixBytes);
  pieces.add(prefix);
  yield* writeProtobuf(type, message as Message, pieces);
  prefix.writeUInt32BE(pieces.bytes - prefixBytes, 1);
}

/** Encodes a message as JSON. */
export function* encodeJsonInSteps(type: MessageType, message: object, pieces: Pieces): Steps<void> {
  let separator = '{';
  for (const field of type.fields) {
    const value = (message as Message)[field.property];
    if (isOmitted(field, value)) continue;
    const [open, close] = field.isRepeated ? [`"${field.name}":[`, ']'] : [`"${field.name}":`, ''];
    separator += open;
    for (const part of partsOf(field, value)) {
      pieces.add(separator);
      separator = ',';
      if ('type' in part) yield* encodeJsonInSteps(part.type, part.message, pieces);
      else {
        const text = encodeJson(type, only(field, part.values));
        const bytes = typeof text === 'string' ? Buffer.from(text) : text;
        pieces.add(bytes.subarray(1 + open.length, -1 - close.length));
      }
      yield;
    }
    separator = `${close},`;
  }
  pieces.add(separator === '{' ? '{}' : `${separator.slice(0, -1)}}`);
}

// Parts can be encoded as separate messages, because protobuf merges the fields and lists of concatenated messages.
function* writeProtobuf(type: MessageType, message: Message, pieces: Pieces): Steps<void> {
  for (const field of type.fields) {
    const value = message[field.property];
    for (const part of isOmitted(field, value) ? [] : partsOf(field, value)) {
      if ('type' in part) {
        const position = pieces.add('');
        const start = pieces.bytes;
        yield* writeProtobuf(part.type, part.message, pieces);
        pieces.add(Buffer.from([...varintOf(field.tag), ...varintOf(pieces.bytes - start)]), position);
      } else pieces.add(encodeFrame(type, only(field, part.values), borrowCopy).subarray(prefixBytes));
      yield;
    }
  }
}

function* partsOf(field: Field, value: unknown): Generator<Part> {
  let values: unknown[] = [];
  let total = 0;
  for (const element of field.isRepeated ? (value as unknown[]) : [value]) {
    const weight = weightOfValue(field, element, elementWeightMax);
    const type = weight > elementWeightMax ? field.message : undefined;
    if (type === undefined) values.push(element);
    total += elementWeight + weight;
    if (total < stepWeight) continue;
    if (values.length > 0) yield { values };
    if (type !== undefined) yield { type, message: element as Message };
    values = [];
    total = 0;
  }
  if (values.length > 0) yield { values };
}

function weightOfValue({ message }: Field, value: unknown, weightMax: number): number {
  if (typeof value === 'string') return value.length;
  if (typeof value !== 'object' || value === null) return 0;
  return message === undefined ? (value as Uint8Array).length : weightOf(message, value, weightMax);
}

function only(field: Field, values: unknown[]): Message {
  return { [field.property]: field.isRepeated ? values : values[0] };
}

function varintOf(value: number): number[] {
  return value < 128 ? [value] : [(value % 128) + 128, ...varintOf(Math.floor(value / 128))];
}

// A buffer pool. Allocating the buffer of a large response costs more than filling it: new memory causes page faults,
// and V8 starts a full garbage collection for every 64 MiB allocated.

/** Minimum size of a pooled buffer. Shorter buffers come from Node's own pool. */
export const borrowedBytesMin = 4096;
const borrowedBytesMax = 512 * 1024;
const spareBytesMax = 16 * 1024 * 1024;

/** The unused buffers by their size, which is a power of two. */
const spares = new Map<number, ArrayBufferLike[]>();
let spareBytes = 0;
const borrowed = new WeakSet<ArrayBufferLike>();

/** Returns an uninitialized buffer. If it is never passed to {@link recycle}, it is garbage-collected. */
export function borrow(length: number): Buffer {
  if (length < borrowedBytesMin || length > borrowedBytesMax) return Buffer.allocUnsafe(length);
  const size = 1 << (32 - Math.clz32(length - 1));
  let buffer = spares.get(size)?.pop();
  if (buffer !== undefined) spareBytes -= size;
  else if (spareBytes + size > spareBytesMax) {
    // The pool is full of buffers of other sizes. Empty it to make room for the sizes that are needed now.
    spares.clear();
    spareBytes = 0;
  }
  buffer ??= Buffer.allocUnsafeSlow(size).buffer;
  borrowed.add(buffer);
  return Buffer.from(buffer, 0, length);
}

/** Copies bytes into a borrowed buffer. Write the copy to only one HTTP/2 stream, which then recycles it. */
export function borrowCopy(bytes: Uint8Array): Buffer {
  const copy = borrow(bytes.length);
  copy.set(bytes);
  return copy;
}

/**
 * Puts a view's underlying buffer back into the pool, if it was borrowed and the pool has room. No part of the buffer
 * may be used afterwards.
 */
export function recycle({ buffer }: Uint8Array): void {
  if (!borrowed.delete(buffer) || spareBytes + buffer.byteLength > spareBytesMax) return;
  const unused = spares.get(buffer.byteLength) ?? [];
  unused.push(buffer);
  spares.set(buffer.byteLength, unused);
  spareBytes += buffer.byteLength;
}
