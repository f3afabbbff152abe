/**
 * Keeps the built-in objects of JavaScript out of reach of a handler. A handler that uses its input as a key, as in
 * `state.lists[a][b] = c`, could otherwise be made to change a global prototype.
 *
 * The proxies of the state lead to no built-in object, but strings, dates, the input and local objects do. A key leads
 * from them to the method of that name. Only `constructor` and `__proto__` lead further, to the types and their
 * prototypes. All must stay changeable for the application, and comparing them takes longer than many handlers. So a
 * method is compared only if a handler gets a text with its name, and the types only after one of those two names.
 */
import { PlainDataError } from './plain-data.js';

/** The two names, and a letter that is escaped as in JSON. */
const dangerous = /constructor|__proto__|\\u00[4-7]/i;
/** A longer text counts as dangerous, because the search would take longer than the comparison. */
const searchedLengthMax = 100_000;
/** For the same reason, all methods count as named once a handler has got this many characters. */
const namedLengthMax = 4000;
/** Limits of {@link harmlessKeys}. */
const harmlessMax = { keys: 1024, length: 64 };

/** A built-in object as it was before a handler could change it. */
interface Saved {
  readonly object: object;
  readonly prototype: object | null;
  readonly properties: Readonly<Record<string | symbol, PropertyDescriptor>>;
}

/** What the texts of the running handler can lead to. */
interface Guard {
  types: readonly Saved[] | undefined;
  /** Each method with the keys that it had. */
  methods: Map<object, readonly string[]> | undefined;
  searchedLength: number;
}

/** Listed when the first handler runs. */
let builtIns: ReturnType<typeof listBuiltIns> | undefined;
let guard: Guard | undefined;
/** Short keys of objects that name no built-in object. Most inputs of a command have the same keys. */
const harmlessKeys = new Set<string>();

/**
 * Runs a handler, query or migration, and undoes its changes of built-in objects.
 *
 * @throws PlainDataError when there was a change; and whatever it throws.
 */
export function guardBuiltIns<Value>(run: () => Value): Value {
  builtIns ??= listBuiltIns();
  const outer = guard;
  const prototypes = savePrototypes();
  // Shared, so that an outer run restores what an interrupted inner one has left.
  const own = outer ?? { types: undefined, methods: undefined, searchedLength: 0 };
  guard = own;
  try {
    return run();
  } finally {
    guard = outer;
    const isChanged = own.types === undefined ? restorePrototypes(prototypes) : restoreAll(own.types);
    if ((own.methods !== undefined && restoreMethods(own.methods)) || isChanged) refuse();
  }
}

/** Must be called with each text of the state, also a key, before a handler gets it. Other values are ignored. */
export function noticeText<Value>(text: Value): Value {
  if (typeof text !== 'string' || !builtIns || !guard || guard.types) return text;
  const { objects, methods, names } = builtIns;
  if (text.length > searchedLengthMax || dangerous.test(text)) guard.types = objects.map(save);
  if (guard.searchedLength > namedLengthMax) return text;
  guard.searchedLength += text.length;
  const named = guard.types || guard.searchedLength > namedLengthMax ? methods.keys() : text.match(names);
  for (const name of named ?? [])
    for (const method of methods.get(name.toLowerCase()) ?? []) {
      guard.methods ??= new Map();
      if (!guard.methods.has(method)) guard.methods.set(method, Object.keys(method));
    }
  return text;
}

/** Must be called with plain data that a handler gets without a proxy, such as its input. */
export function noticeData<Value>(data: Value): Value {
  if (typeof data !== 'object' || data === null) return noticeText(data);
  if (Array.isArray(data) || data instanceof Map || data instanceof Set)
    for (const part of data) noticeData(part);
  else if (!(data instanceof Uint8Array))
    for (const name in data) {
      if (!harmlessKeys.has(name)) noticeKey(name);
      noticeData(data[name]);
    }
  return data;
}

function noticeKey(key: string): void {
  const fits = harmlessKeys.size < harmlessMax.keys && key.length <= harmlessMax.length;
  if (fits && builtIns && !dangerous.test(key) && key.match(builtIns.names) === null) harmlessKeys.add(key);
  noticeText(key);
}

/** Lists the types that data can have, their prototypes, and their methods by name. */
function listBuiltIns() {
  const types = [Object, Function, Array, String, Number, Boolean, BigInt, Date, Map, Set, ArrayBuffer];
  const objects = [...types, Uint8Array, Object.getPrototypeOf(Uint8Array)].flatMap((type): object[] => [
    type,
    type.prototype,
  ]);
  const methods = new Map<string, object[]>();
  for (const object of objects)
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(object)))
      if (isMethod(value) && !Object.hasOwn(value, 'prototype') && /^\w+$/.test(name))
        methods.set(name.toLowerCase(), [...(methods.get(name.toLowerCase()) ?? []), value]);
  const names = new RegExp(`(?<![a-z])(?:${[...methods.keys()].join('|')})(?![a-z])`, 'gi');
  return { objects, methods, names };
}

function isMethod(value: unknown): boolean {
  return typeof value === 'function' && Object.getPrototypeOf(value) === Function.prototype;
}

/** Undoes assignments, which can only add a key to a method or replace its prototype. Returns whether there was one. */
function restoreMethods(methods: NonNullable<Guard['methods']>): boolean {
  let isChanged = false;
  for (const [method, keys] of methods) {
    if (!isMethod(method)) isChanged = Reflect.setPrototypeOf(method, Function.prototype);
    for (const key of Object.keys(method))
      if (!keys.includes(key)) isChanged = Reflect.deleteProperty(method, key);
  }
  return isChanged;
}

function save(object: object): Saved {
  const properties: Record<string | symbol, PropertyDescriptor> = Object.create(null);
  for (const name of Reflect.ownKeys(object))
    properties[name] = Reflect.getOwnPropertyDescriptor(object, name) ?? {};
  return { object, prototype: Reflect.getPrototypeOf(object), properties };
}

const isSame = Object.is;

/** Returns whether there was a change. Looks up no method of the types, because the handler may have replaced any of them. */
function restoreAll(saved: readonly Saved[]): boolean {
  let isChanged = false;
  for (const { object, prototype, properties } of saved) {
    isChanged ||= Reflect.getPrototypeOf(object) !== prototype;
    Reflect.setPrototypeOf(object, prototype);
    // Added keys go first, because the descriptors below would inherit one such as `get`.
    for (const name of Reflect.ownKeys(object)) {
      if (name in properties) continue;
      isChanged = true;
      Reflect.deleteProperty(object, name);
    }
  }
  for (const { object, properties } of saved)
    for (const name in properties) {
      const before = properties[name] ?? {};
      const now = Reflect.getOwnPropertyDescriptor(object, name);
      if (now !== undefined && isSame(now.value, before.value) && now.get === before.get) continue;
      isChanged = true;
      Reflect.defineProperty(object, name, before);
    }
  return isChanged;
}

const readOnlyViews = new WeakMap<object, unknown>();

function refuse(): never {
  throw new PlainDataError(
    'a handler changed a built-in object of JavaScript, probably through a key such as "constructor" or "__proto__": ' +
      'use a Map for keys that users choose',
  );
}

/** Returns a view of a method or constructor. It can be called, but nothing that is reached from it can be changed. */
export function readOnly(value: unknown): unknown {
  if (typeof value !== 'function' && (typeof value !== 'object' || value === null)) return value;
  let view = readOnlyViews.get(value);
  if (view !== undefined) return view;
  // A proxy must return the target's own `prototype` unchanged. A bound function has none.
  view = new Proxy(Object.bind(undefined), {
    apply: (_, self, args) => Reflect.apply(value as () => unknown, self, args),
    construct: (_, args) => Reflect.construct(value as new () => object, args),
    get: (_, name) => readOnly(Reflect.get(value, name)),
    set: refuse,
    deleteProperty: refuse,
    defineProperty: refuse,
  });
  readOnlyViews.set(value, view);
  return view;
}

/** A `for…in` loop over this array lists exactly the keys that were added to the prototypes of arrays and objects. */
const probe: unknown[] = [];
const mainMethods = ['constructor', 'hasOwnProperty', 'toString', 'valueOf'] as const;

/** What a handler must not change in the prototypes of arrays and objects. */
interface Prototypes extends Readonly<Record<(typeof mainMethods)[number], unknown>> {
  readonly keys: readonly string[] | undefined;
}

/** Returns the prototypes as they are now. It runs twice for each handler, so it avoids lists and lookups by name. */
function savePrototypes(): Prototypes {
  let keys: string[] | undefined;
  for (const key in probe) keys = [...(keys ?? []), key];
  const { constructor: type, hasOwnProperty: hasOwn, toString: toText, valueOf: toValue } = Object.prototype;
  return { keys, constructor: type, hasOwnProperty: hasOwn, toString: toText, valueOf: toValue };
}

/**
 * Removes added keys, and restores the main methods of objects. This check is cheap enough for every handler, so it also
 * covers names that a handler has computed.
 *
 * @returns Whether there was a change.
 */
function restorePrototypes(before: Prototypes): boolean {
  const now = savePrototypes();
  const added = now.keys?.filter((key) => before.keys?.includes(key) !== true);
  const hasSameMethods =
    now.constructor === before.constructor &&
    now.hasOwnProperty === before.hasOwnProperty &&
    now.toString === before.toString &&
    now.valueOf === before.valueOf;
  if (hasSameMethods && !added?.length) return false;
  for (const key of added ?? [])
    for (const prototype of [Object.prototype, Array.prototype]) Reflect.deleteProperty(prototype, key);
  for (const name of mainMethods)
    Object.defineProperty(Object.prototype, name, {
      value: before[name],
      writable: true,
      configurable: true,
    });
  return true;
}
