/** A history with one EDN map on each line, such as `{:process 3, :type :invoke, :f :cas, :value [2 4]}`. */
import { DecodeError } from '@synod/core';
import { type EdnValue, keywordOf, parseEdn, scalarOf } from './edn.js';
import { type Events, eventType, type LogEvent, readEvents } from './events.js';

type Fields = ReadonlyMap<string, EdnValue>;

/** Returns whether a text starts like EDN: with a comment, a map, Jepsen's tag of a map, or a list of maps. */
export function isEdnHistory(text: string): boolean {
  return /^\s*(;|\{|#jepsen\.|[[(]\s*\{)/.test(text);
}

/**
 * Reads the events of the clients. Comments and events of the nemesis are ignored.
 *
 * @throws DecodeError when a line is invalid, or its `:time` goes back. The message gives the line number.
 */
export function readEdnHistory(text: string): Events {
  let latest = Number.NEGATIVE_INFINITY;
  return readEvents(text, (line) => {
    const values = parseEdn(line);
    if (values.length === 0) return undefined;
    const fields = fieldsOf(values);
    if (keywordOf(fields.get('process')) === 'nemesis') return undefined;
    const time = fields.get('time') ?? latest;
    if (typeof time !== 'number' && !(time instanceof Date)) throw new DecodeError(':time must be a number');
    if (Number(time) < latest) throw new DecodeError(':time goes back: sort the lines by it');
    latest = Number(time);
    return eventOf(fields);
  });
}

function fieldsOf([first, ...others]: readonly EdnValue[]): Fields {
  const value = typeof first === 'object' && first !== null && 'tag' in first ? first.val : first;
  if (
    others.length > 0 ||
    typeof value !== 'object' ||
    value === null ||
    Array.isArray(value) ||
    !('map' in value)
  )
    throw new DecodeError(
      'each line must have exactly one map, such as {:process 3, :type :invoke, :f :read}',
    );
  const fields = new Map<string, EdnValue>();
  for (const [key, each] of value.map) {
    const name = keywordOf(key);
    if (name === undefined) throw new DecodeError('each key of the map must be a keyword, such as :value');
    if (fields.has(name)) throw new DecodeError(`:${name} is given twice`);
    fields.set(name, each);
  }
  return fields;
}

function eventOf(fields: Fields): LogEvent {
  const process = scalarOf(fields.get('process') ?? undefined, ':process');
  return {
    process: typeof process === 'number' ? process : String(process),
    type: eventType(keywordAt(fields, 'type')),
    name: keywordAt(fields, 'f'),
    key: fields.get('key'),
    value: fields.get('value'),
    hasError: (fields.get('error') ?? fields.get('exception') ?? null) !== null,
  };
}

function keywordAt(fields: Fields, name: string): string {
  const keyword = keywordOf(fields.get(name));
  if (keyword === undefined) throw new DecodeError(`:${name} must be a keyword, which begins with a colon`);
  return keyword;
}
