/**
 * A log of a key-value store, with one EDN map per line. Each map has the keys `:process`, `:type`, `:f` (`:get`,
 * `:put` or `:append`), `:key` and `:value`. The initial value of a key is the empty string. The parser
 * accepts the subset of EDN (github.com/edn-format/edn) that such logs use: strings, integers, keywords and nil.
 */

import { DecodeError } from '@synod/core';
import { shorten } from '@synod/core/toolkit';
import type { KeyValueInput, KeyValueOutput, Operation } from '@synod/linearizability';
import { readEvents } from './events.js';

/** A value of an EDN map. A value that is a keyword keeps its leading colon. */
type EdnValue = string | number | null;

/** A keyword, followed by a string or a symbol. */
const entry = /[\s,]*:([^\s,{}"]*)(?:[\s,]*"((?:[^"\\]|\\.)*)"|[\s,]+([^\s,{}"]+))/gy;
const escapes: Readonly<Record<string, string>> = { n: '\n', t: '\t', r: '\r', '"': '"', '\\': '\\' };

/** Returns whether a text starts like a log of EDN maps. */
export function isKeyValueLog(text: string): boolean {
  return text.trimStart().startsWith('{');
}

/**
 * Reads the history of a key-value store from a log of EDN maps. The line number is used as the time.
 *
 * @throws DecodeError when a line is invalid. The message gives the line number.
 */
export function parseKeyValueLog(text: string): readonly Operation<KeyValueInput, KeyValueOutput>[] {
  return readEvents(text, (line) => {
    if (line.trim() === '') return undefined;
    const event = parseEdnMap(line);
    const process = event.get('process');
    if (process === undefined || process === null) throw new DecodeError(':process is missing');
    const [type = '', name = ''] = ['type', 'f'].map((key) => textOf(event.get(key)).replace(/^:/, ''));
    const output = name === 'get' ? textOf(event.get('value')) : undefined;
    return { process, type, name, input: () => inputOf(name, event), output };
  });
}

function inputOf(type: string, event: ReadonlyMap<string, EdnValue>): KeyValueInput {
  if (!event.has('key')) throw new DecodeError(':key is missing');
  const key = textOf(event.get('key'));
  if (type === 'get') return { type, key };
  if (type === 'put' || type === 'append') return { type, key, value: textOf(event.get('value')) };
  throw new DecodeError(`:f is ${event.get('f')}; it must be :get, :put or :append`);
}

function textOf(value: EdnValue | undefined): string {
  return value === null || value === undefined ? '' : String(value);
}

/**
 * Parses one map, such as `{:process 3, :f :append, :value "x"}`.
 *
 * @param text - Text that contains only the map.
 * @returns The map. Its keys have no leading colon.
 * @throws DecodeError when it is not such a map.
 */
export function parseEdnMap(text: string): ReadonlyMap<string, EdnValue> {
  const inside = /^\{(.*)\}$/s.exec(text.trim())?.[1];
  if (inside === undefined) throw new DecodeError('not a map from keywords to values');
  const rest = inside.replace(entry, '');
  if (/[^\s,]/.test(rest))
    throw new DecodeError(
      `"${shorten(rest, 20)}" is not a keyword followed by a string, integer, keyword or nil`,
    );
  const map = new Map<string, EdnValue>();
  for (const [, name = '', string = '', symbol] of inside.matchAll(entry))
    map.set(name, symbol === undefined ? unescaped(string) : symbolValue(symbol));
  return map;
}

function unescaped(text: string): string {
  return text.replace(/\\(.)/g, (_, character: string) => escapes[character] ?? character);
}

/** Parses `nil` or an integer, and returns any other text unchanged. */
export function symbolValue(text: string): EdnValue {
  if (text === 'nil') return null;
  return /^-?\d{1,15}$/.test(text) ? Number(text) : text;
}
