/** Encodes a large message in steps and in pieces, with the ordinary encoders applied to parts of its lists. */
import type { Steps } from '@synod/core';
import {
  encodeFrame,
  type Field,
  isOmitted,
  type Message,
  type MessageType,
  prefixBytes,
} from '@synod/etcd-client/wire';
import { encodeJson } from './json.js';
import { borrowCopy } from './spare-buffers.js';

/** The encoding so far. */
export class Pieces {
  readonly list: (Buffer | string)[] = [];
  bytes = 0;

  /** Appends a piece, or fills a place that an empty piece has reserved. Returns its position. */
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

// In protobuf, the concatenation of messages is the message with all their fields and elements.
function* writeProtobuf(type: MessageType, message: Message, pieces: Pieces): Steps<void> {
  for (const field of type.fields) {
    const value = message[field.property];
    for (const part of isOmitted(field, value) ? [] : partsOf(field, value)) {
      if ('type' in part) {
        const [position, start] = [pieces.add(''), pieces.bytes];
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
    [values, total] = [[], 0];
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
