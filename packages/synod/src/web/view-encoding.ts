/**
 * What a server sends for a view. It is sent as bytes, so that it is encoded once for all viewers. The encoding is JSON in
 * which each array begins with the name of a type, such as `["Map", ["Array", key, value]]`.
 */
import { compactCopy } from '@synod/core/toolkit';
import type { Answer } from './protocol.js';

/** What one viewer may know of a view now. */
export type ViewState = Answer | { readonly isMigrating: true };

/** An item of the stream of a view. */
export interface ViewUpdate {
  readonly type: 'snapshot';
  /** A {@link ViewState}, encoded by {@link toText} and UTF-8. */
  state: Uint8Array;
}

/**
 * Encodes plain data. Two values have the same text only if they are equal, including the order of their keys.
 *
 * @throws TypeError for an instance of any class but `Map`, `Set`, `Date` and `Uint8Array`, a function or a symbol.
 */
export function toText(value: unknown): string {
  return JSON.stringify(tag(value));
}

/** Decodes the result of {@link toText}. */
export function fromText(text: string): unknown {
  return untag(JSON.parse(text));
}

function tag(value: unknown): unknown {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return value;
  if (typeof value === 'number') return Number.isFinite(value) ? value : ['Number', String(value)];
  if (typeof value === 'bigint') return ['BigInt', String(value)];
  if (value === undefined) return ['undefined'];
  if (Array.isArray(value)) return tagList('Array', value);
  if (Object.getPrototypeOf(value) === Object.prototype) {
    const record = compactCopy(value as Record<string, unknown>);
    for (const name of Object.keys(record)) record[name] = tag(record[name]);
    return record;
  }
  if (value instanceof Map) return tagList('Map', value);
  if (value instanceof Set) return tagList('Set', value);
  if (value instanceof Date) return ['Date', String(value.getTime())];
  if (value instanceof Uint8Array) return ['Uint8Array', value.toBase64()];
  throw new TypeError('the value is not plain data');
}

function tagList(type: string, members: Iterable<unknown>): unknown[] {
  const list: unknown[] = [type];
  for (const member of members) list.push(tag(member));
  return list;
}

function untag(node: unknown): unknown {
  if (typeof node !== 'object' || node === null) return node;
  if (!Array.isArray(node)) {
    const record = node as Record<string, unknown>;
    for (const name of Object.keys(record)) record[name] = untag(record[name]);
    return record;
  }
  const [type, content] = node;
  if (type === 'undefined') return undefined;
  if (type === 'Number') return Number(content);
  if (type === 'BigInt') return BigInt(content);
  if (type === 'Date') return new Date(Number(content));
  if (type === 'Uint8Array') return Uint8Array.fromBase64(content);
  const members = node.slice(1).map(untag);
  if (type === 'Map') return new Map(members as [unknown, unknown][]);
  return type === 'Set' ? new Set(members) : members;
}
