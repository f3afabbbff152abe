/**
 * A log of a key-value store, with one EDN map per line. Each map has the keys `:process`, `:type`, `:f` (`:get`,
 * `:put` or `:append`), `:key` and `:value`. The initial value of a key is the empty string. The parser
 * accepts the subset of EDN (github.com/edn-format/edn) that such logs use: strings, integers, keywords and nil.
 */
import { DecodeError } from '@synod/core';
import {
  type CallId,
  History,
  type KeyValueInput,
  type KeyValueOutput,
  type Operation,
} from '@synod/linearizability';

/** A value of an EDN map. A value that is a keyword keeps its leading colon. */
type EdnValue = string | number | null;

const token = /[\s,]*(?:"((?:[^"\\]|\\.)*)"|([^\s,{}"]+)|([{}]))/y;
const escapes: Readonly<Record<string, string>> = { n: '\n', t: '\t', r: '\r', '"': '"', '\\': '\\' };

/** Returns whether a text starts like a log of EDN maps. */
export function isKeyValueLog(text: string): boolean {
  return text.trimStart().startsWith('{');
}

/**
 * Reads the history of a key-value store from a log of EDN maps. The line number is used as the time.
 *
 * @param text - The log.
 * @returns The history.
 * @throws DecodeError when a line is invalid. The message gives the line number.
 */
export function parseKeyValueLog(text: string): readonly Operation<KeyValueInput, KeyValueOutput>[] {
  const history = new History<KeyValueInput, KeyValueOutput>();
  const waiting = new Map<EdnValue, { readonly call: CallId; readonly input: KeyValueInput }>();
  for (const [index, line] of text.split('\n').entries()) {
    if (line.trim() === '') continue;
    const at = index + 1;
    const event = readLine(line, at);
    const process = event.get('process');
    if (typeof process !== 'number' && typeof process !== 'string') {
      throw new DecodeError(`line ${at}: :process is missing`);
    }
    if (event.get('type') === ':invoke') {
      const input = inputOf(event, at);
      waiting.set(process, { call: history.invoke(process, input, at), input });
      continue;
    }
    const asked = waiting.get(process);
    if (asked === undefined || `:${asked.input.type}` !== event.get('f')) {
      throw new DecodeError(`line ${at}: process ${process} completes an operation that it did not invoke`);
    }
    waiting.delete(process);
    settle(history, asked.call, asked.input, event, at);
  }
  return history.operations();
}

function readLine(line: string, at: number): ReadonlyMap<string, EdnValue> {
  try {
    return parseEdnMap(line);
  } catch (error) {
    if (error instanceof DecodeError) throw new DecodeError(`line ${at}: ${error.message}`);
    throw error;
  }
}

function settle(
  history: History<KeyValueInput, KeyValueOutput>,
  call: CallId,
  input: KeyValueInput,
  event: ReadonlyMap<string, EdnValue>,
  at: number,
): void {
  switch (event.get('type')) {
    case ':ok':
      return history.ok(call, input.type === 'get' ? textOf(event.get('value')) : undefined, at);
    case ':fail':
      return history.fail(call);
    case ':info':
      return history.info(call);
    default:
      throw new DecodeError(
        `line ${at}: :type is ${event.get('type')}; it must be :invoke, :ok, :fail or :info`,
      );
  }
}

function inputOf(event: ReadonlyMap<string, EdnValue>, at: number): KeyValueInput {
  if (!event.has('key')) throw new DecodeError(`line ${at}: :key is missing`);
  const key = textOf(event.get('key'));
  const value = textOf(event.get('value'));
  switch (event.get('f')) {
    case ':get':
      return { type: 'get', key };
    case ':put':
      return { type: 'put', key, value };
    case ':append':
      return { type: 'append', key, value };
    default:
      throw new DecodeError(`line ${at}: :f is ${event.get('f')}; it must be :get, :put or :append`);
  }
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
  const tokens = tokensOf(text);
  const [open, close] = [tokens[0], tokens.at(-1)];
  const inside = tokens.slice(1, -1);
  if (open?.mark !== '{' || close?.mark !== '}' || tokens.length < 2 || inside.length % 2 !== 0) {
    throw new DecodeError('not a map from keywords to values');
  }
  const map = new Map<string, EdnValue>();
  for (let at = 0; at < inside.length; at += 2) {
    const [name, value] = [inside[at], inside[at + 1]];
    if (name?.mark !== 'symbol' || typeof name.value !== 'string' || !name.value.startsWith(':')) {
      throw new DecodeError(`${String(name?.value)} is not a keyword`);
    }
    if (value === undefined || value.mark === '{' || value.mark === '}') {
      throw new DecodeError(`the value of ${name.value} is not a string, integer, keyword or nil`);
    }
    map.set(name.value.slice(1), value.value);
  }
  return map;
}

interface Token {
  readonly mark: 'string' | 'symbol' | '{' | '}';
  readonly value: EdnValue;
}

function tokensOf(text: string): Token[] {
  const tokens: Token[] = [];
  const trimmed = text.trim();
  token.lastIndex = 0;
  while (token.lastIndex < trimmed.length) {
    const at = token.lastIndex;
    const [, string, symbol, brace] = token.exec(trimmed) ?? [];
    if (string !== undefined) tokens.push({ mark: 'string', value: unescaped(string) });
    else if (symbol !== undefined) tokens.push({ mark: 'symbol', value: symbolValue(symbol) });
    else if (brace === '{' || brace === '}') tokens.push({ mark: brace, value: brace });
    else throw new DecodeError(`unexpected text: "${trimmed.slice(at, at + 20)}"`);
  }
  return tokens;
}

function unescaped(text: string): string {
  return text.replace(/\\(.)/g, (_, character: string) => escapes[character] ?? character);
}

/** Parses `nil` or an integer, and returns any other text unchanged. */
export function symbolValue(text: string): EdnValue {
  if (text === 'nil') return null;
  return /^-?\d{1,15}$/.test(text) ? Number(text) : text;
}
