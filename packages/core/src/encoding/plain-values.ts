/**
 * Binary encoding of JavaScript values, used to record a consensus engine's state and inputs. It supports numbers,
 * strings, booleans, `undefined`, byte arrays, arrays, maps, sets, plain objects, and instances of registered classes.
 * Repeated strings and lists of field names are written once.
 */
import { isBytes } from '../checks/arguments.js';
import { DecodeError, invariant } from '../errors.js';
import type { ByteReader, ByteWriter } from './bytes.js';

/**
 * Gives the encoder and decoder access to a private field, as in `this.#count = visit(this.#count)`. The encoder's
 * visitor records the value and returns it unchanged. The decoder's visitor returns the decoded value.
 */
export type FieldVisitor = <Value>(value: Value) => Value;

/**
 * Classes whose instances can be encoded. Each class is given as a function that creates an instance. The decoder then
 * overwrites the instance's fields. A class with private fields needs a method `visitFields` that passes each of them
 * through a {@link FieldVisitor}.
 */
export type ValueClasses = readonly (() => object)[];

const tags = {
  undefined: 0,
  false: 1,
  true: 2,
  integer: 3,
  number: 4,
  string: 5,
  bytes: 6,
  array: 7,
  set: 8,
  map: 9,
  object: 10,
  instance: 11,
} as const;

const depthMax = 32;

/** A node in the prefix tree that stores every list of field names written so far. */
interface Shape {
  id: number | undefined;
  readonly next: Map<string, Shape>;
}

/** Writes values. One {@link ValueReader} must read all of them, in the same order. */
export class ValueWriter {
  readonly #writer: ByteWriter;
  readonly #prototypes: readonly unknown[];
  readonly #strings = new Map<string, number>();
  readonly #shapes: Shape = { id: undefined, next: new Map() };
  #shapeCount = 0;

  constructor(writer: ByteWriter, classes: ValueClasses = []) {
    this.#writer = writer;
    this.#prototypes = classes.map((create) => Object.getPrototypeOf(create()));
  }

  /** Writes a value without cycles. `null` is read back as `undefined`. */
  value(value: unknown): void {
    const writer = this.#writer;
    if (typeof value === 'number') {
      const isInteger = Number.isSafeInteger(value) && value >= 0;
      writer.u8(isInteger ? tags.integer : tags.number);
      if (isInteger) writer.varint(value);
      else this.string(String(value));
    } else if (typeof value === 'string') {
      writer.u8(tags.string);
      this.string(value);
    } else if (typeof value === 'boolean') writer.u8(value ? tags.true : tags.false);
    else if (value === undefined || value === null) writer.u8(tags.undefined);
    else if (Array.isArray(value)) this.#list(tags.array, value);
    else if (value.constructor === Object) {
      writer.u8(tags.object);
      this.#fields(value);
    } else if (isBytes(value)) {
      writer.u8(tags.bytes);
      writer.bytes(value);
    } else if (value instanceof Set) this.#list(tags.set, [...value]);
    else if (value instanceof Map) this.#list(tags.map, [...value].flat());
    else this.#instance(value);
  }

  /** Writes a string's index in the string table. If the string is new, its text follows the index. */
  string(text: string): void {
    const known = this.#strings.get(text);
    this.#writer.varint(known ?? this.#strings.size);
    if (known !== undefined) return;
    this.#strings.set(text, this.#strings.size);
    this.#writer.string(text);
  }

  #list(tag: number, items: readonly unknown[]): void {
    this.#writer.u8(tag);
    this.#writer.varint(items.length);
    for (const item of items) this.value(item);
  }

  #fields(object: object): void {
    const names = Object.keys(object);
    let shape = this.#shapes;
    for (const name of names) {
      let next = shape.next.get(name);
      if (next === undefined) {
        next = { id: undefined, next: new Map() };
        shape.next.set(name, next);
      }
      shape = next;
    }
    this.#writer.varint(shape.id ?? this.#shapeCount);
    if (shape.id === undefined) {
      shape.id = this.#shapeCount++;
      this.#writer.varint(names.length);
      for (const name of names) this.string(name);
    }
    for (const value of Object.values(object)) this.value(value);
  }

  #instance(instance: object): void {
    const id = this.#prototypes.indexOf(Object.getPrototypeOf(instance));
    invariant(id >= 0, `the class ${instance.constructor?.name} must be registered for encoding`);
    this.#writer.u8(tags.instance);
    this.#writer.varint(id);
    this.#fields(instance);
    const privateValues: unknown[] = [];
    visitFields(instance, (value) => {
      privateValues.push(value);
      return value;
    });
    this.value(privateValues);
  }
}

/** Reads the values written by a {@link ValueWriter}. Byte arrays are views into the source. */
export class ValueReader {
  readonly #reader: ByteReader;
  readonly #classes: ValueClasses;
  readonly #strings: string[] = [];
  readonly #shapes: (readonly string[])[] = [];

  constructor(reader: ByteReader, classes: ValueClasses = []) {
    this.#reader = reader;
    this.#classes = classes;
  }

  /** Reads a value, or throws a {@link DecodeError}. */
  value(depth = 0): unknown {
    if (depth > depthMax) throw new DecodeError(`a value is nested more than ${depthMax} levels deep`);
    const tag = this.#reader.u8();
    switch (tag) {
      case tags.undefined:
        return undefined;
      case tags.false:
      case tags.true:
        return tag === tags.true;
      case tags.integer:
        return this.#reader.varint();
      case tags.number:
        return Number(this.string());
      case tags.string:
        return this.string();
      case tags.bytes:
        return this.#reader.bytes();
      case tags.array:
        return this.#list(() => this.value(depth + 1));
      case tags.set:
        return new Set(this.#list(() => this.value(depth + 1)));
      case tags.map: {
        const items = this.#list(() => this.value(depth + 1));
        return new Map(items.flatMap((key, at) => (at % 2 === 0 ? [[key, items[at + 1]]] : [])));
      }
      case tags.object:
        return this.#fields(depth);
      case tags.instance:
        return this.#instance(depth);
      default:
        throw new DecodeError(`${tag} is not a known value tag`);
    }
  }

  /** Reads a string written by {@link ValueWriter.string}. */
  string(): string {
    return this.#numbered(this.#strings, () => this.#reader.string());
  }

  #numbered<Item>(known: Item[], readNew: () => Item): Item {
    const id = this.#reader.varint();
    if (id === known.length) known.push(readNew());
    const item = known[id];
    if (item === undefined) throw new DecodeError(`name number ${id} is used before it is defined`);
    return item;
  }

  #list<Item>(read: () => Item): Item[] {
    const items: Item[] = [];
    for (let left = this.#reader.varint(); left > 0; left--) items.push(read());
    return items;
  }

  #fields(depth: number): object {
    const object: Record<string, unknown> = {};
    for (const name of this.#numbered(this.#shapes, () => this.#list(() => this.string()))) {
      if (name === '__proto__') throw new DecodeError('__proto__ is not allowed as a field name');
      object[name] = this.value(depth + 1);
    }
    return object;
  }

  #instance(depth: number): object {
    const instance = this.#classes[this.#reader.varint()]?.();
    const fields = this.#fields(depth);
    const privateValues = this.value(depth + 1);
    if (instance !== undefined && Array.isArray(privateValues)) {
      let count = 0;
      visitFields(Object.assign(instance, fields), () => privateValues[count++]);
      if (count === privateValues.length) return instance;
    }
    throw new DecodeError('an encoded object does not match its class in this version');
  }
}

/** Passes the private fields of an instance through `visit`, if its class exposes them. */
export function visitFields(instance: object, visit: FieldVisitor): void {
  if ('visitFields' in instance && typeof instance.visitFields === 'function') instance.visitFields(visit);
}
