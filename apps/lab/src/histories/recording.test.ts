import { describe, expect, it } from 'vitest';
import { readRecording } from './recording.js';

const never = Number.POSITIVE_INFINITY;

const operationsOf = (text: string) => readRecording(Buffer.from(text)).operations;
const outcomes = (text: string) =>
  operationsOf(text).map(({ input, output, returnedAt }) => [input.type, output, returnedAt]);
const log = (...events: string[]) => events.map((event) => `INFO  jepsen.util - ${event}\n`).join('');
const timed = (ms: number, event: string) =>
  `INFO [2026-03-01 10:00:02,00${ms}] jepsen worker 0 - jepsen.print ${event}\n`;
const map = (type: string, f: string, value: string, rest = ':key "7"') =>
  `{:process 3, :type :${type}, :f :${f}, :value ${value}, ${rest}}\n`;

describe('the history of a register', () => {
  const events = [
    ['0', ':invoke', ':write', '"a b"'],
    [':nemesis', ':info', ':start', '{"n1" #{"n2"}}'],
    ['1', ':invoke', ':cas', '["a b" 2]'],
    ['0', ':ok', ':write', '"a b"'],
    ['1', ':ok', ':cas', '["a b" 2]'],
    ['1', ':invoke', ':cas', '[3 4]'],
    ['1', ':fail', ':cas', '[3 4]'],
    ['1', ':invoke', ':cas', '[2 4]'],
    ['1', ':fail', ':cas', '[2 4]', '[:refused "by n1"]'],
    ['0', ':invoke', ':read', 'nil'],
    ['0', ':ok', ':read', 'nil'],
    ['0', ':invoke', ':write', ':b'],
    ['0', ':info', ':write', ':b', ':timeout'],
  ];
  const after = (prefix: string) => (event: string[]) => prefix + event.join('\t');
  const asMap = ([process, type, f, value, error = 'nil']: string[]) =>
    `{:time 5, :type ${type}, :process ${process}, :f ${f}, :value ${value}, :error ${error}}`;

  describe.each(['\n', '\r\n', '\r'])('with the line end %j', (end) => {
    it.each([
      ['console output', after('INFO [2026-03-01 10:00:02,000] jepsen worker 0 - jepsen.print ')],
      ['jepsen.log', after('2026-03-01 10:00:02,000{GMT}\tINFO\t[jepsen worker 0] jepsen.print: ')],
      ['older console output', after('INFO [2019-03-01 10:00:02,000] jepsen worker 0 - jepsen.util ')],
      ['an older jepsen.log', after('2019-03-01 10:00:02,000{GMT}\tINFO\t[jepsen worker 0] jepsen.util: ')],
      ['the earliest logs', after('INFO  jepsen.util - ')],
      ['coloured output', (event: string[]) => `\x1b[36mjepsen.print\x1b[0m ${event.join(' ')}\x1b[0m`],
      ['history.txt', after('')],
      ['history.edn', asMap],
      ['tagged maps', (event: string[]) => `#jepsen.history.Op${asMap(event)}`],
    ])('is read from %s', (_form, lineOf) => {
      const operations = operationsOf(`\ufeff${events.map(lineOf).join(end)}`);
      expect(operations.map(Object.values)).toEqual([
        [0, { type: 'write', value: 'a b' }, undefined, 1, 4],
        [1, { type: 'compareAndSet', from: 'a b', to: 2 }, true, 3, 5],
        [1, { type: 'compareAndSet', from: 3, to: 4 }, false, 6, 7],
        [0, { type: 'read' }, null, 10, 11],
        [0, { type: 'write', value: ':b' }, undefined, 12, never],
      ]);
    });
  });

  it('has unknown outcomes for timeouts, missing responses, and calls before the next call of the same process', () => {
    const text = log(
      '0 :invoke :write 1',
      '0 :info :write 1 indeterminate: "timed out }',
      '1 :invoke :read nil',
      '1 :fail :read :timed-out',
      '2 :invoke :write 2',
      '2 :invoke :write 3',
    );
    expect(outcomes(text)).toEqual(
      ['write', 'read', 'write', 'write'].map((type) => [type, undefined, never]),
    );
  });

  it('omits operations that certainly had no effect', () => {
    expect(outcomes(log('0 :invoke :write 1', '0 :fail :write 1'))).toEqual([]);
  });

  it('ignores the other messages of a log', () => {
    const others = `INFO  jepsen.core - run complete\n\tat clojure.lang.AFn\n${log('Relative time begins now')}`;
    expect(outcomes(others + log('3 :invoke :read nil'))).toEqual([['read', undefined, never]]);
    expect(outcomes(others + log('Any message') + timed(0, '3 :invoke :read nil'))).toHaveLength(1);
  });

  it('accepts the times of threads that wrote their lines a little late', () => {
    const text =
      timed(2, '0 :invoke :read nil') + timed(1, '1 :invoke :read nil') + timed(2, '1 :ok :read 1');
    expect(outcomes(text)).toHaveLength(2);
  });
});

describe('the history of a key-value store', () => {
  it('has gets, puts and appends, with an empty string for a missing key', () => {
    const text =
      map('invoke', 'get', 'nil') +
      map('ok', 'get', 'nil') +
      map('invoke', 'put', '"a b"') +
      map('ok', 'put', '"a b"') +
      map('invoke', 'append', '"c"') +
      map('info', 'append', '"c"') +
      map('invoke', 'put', '"d"') +
      map('fail', 'put', '"d"') +
      map('invoke', 'get', 'nil') +
      map('ok', 'get', '"a bc"');
    expect(operationsOf(text).map(Object.values)).toEqual([
      [3, { type: 'get', key: '7' }, '', 1, 2],
      [3, { type: 'put', key: '7', value: 'a b' }, undefined, 3, 4],
      [3, { type: 'append', key: '7', value: 'c' }, undefined, 5, never],
      [3, { type: 'get', key: '7' }, 'a bc', 9, 10],
    ]);
  });

  it('may have comments and escapes', () => {
    const text = `; A comment\n\n${map('invoke', 'put', String.raw`"x, {y}; \"\u00e9\"\n\\"`).trim()} ; another`;
    expect(operationsOf(text)).toMatchObject([{ input: { value: 'x, {y}; "é"\n\\' } }]);
  });
});

const read = '0 :invoke :read nil';
const get = map('invoke', 'get', 'nil');

it.each([
  ['is not an event', 'something else'],
  ['is not an event', log(read, 'reader :invoke :read nil')],
  ['is not an event', log(read, '0 ok :read 7')],
  ['lacks the logger', `${log(read)}0 :ok :read 7`],
  ['lacks the logger', timed(0, read) + log('0 :ok :read 7')],
  ['lacks the logger', `${log('Relative time begins now')}INFO my.test - 0 :invoke :add 1`],
  ['a second test begins', log(read, 'Relative time begins now')],
  ['a second test begins', `${timed(0, read)}INFO jepsen.core Relative time begins now`],
  ['it must be :invoke, :ok', log(read, '0 :done :read 1')],
  ['did not invoke', log('0 :ok :read 1')],
  ['did not invoke', log(read, '0 :ok :write 1')],
  ['another key or value', log('0 :invoke :write 1', '0 :ok :write 2')],
  ['the value is missing', log('0 :invoke :write')],
  ['the value is missing', log(read, '0 :ok :read')],
  ['more than one value', log(read, '0 :ok :read 1,000')],
  ['a string in quotes', log(read, '0 :ok :read null')],
  ['too large', log('0 :invoke :write 9007199254740993')],
  ['must be a pair', log('0 :invoke :cas 3')],
  ['give each key a file', log('0 :invoke :write [0 1]')],
  ['give each key a file', log('0 :invoke :cas [0 [1 2]]')],
  ['give each key a file', log('0 :invoke :read [0 nil]', '0 :ok :read [0 1]')],
  ['give each key a file', map('invoke', 'read', 'nil')],
  ['must be :read, :write or :cas', log('0 :invoke :enqueue 3')],
  ['the time goes back', timed(5, '1 :invoke :write 1') + timed(1, read) + timed(2, '0 :ok :read 1')],
  [':time goes back', map('invoke', 'read', 'nil', ':time 2') + map('ok', 'read', '1', ':time 1')],
  [':time must be a number', map('invoke', 'read', 'nil', ':time "noon"')],
  ['must be :get, :put or :append', get + map('invoke', 'pop', 'nil')],
  ['another key or value', get + map('ok', 'get', '"x"', ':key "8"')],
  [':key is missing', '{:process 1, :type :invoke, :f :get}'],
  [':value is missing', `${get}{:process 3, :type :ok, :f :get, :val "x"}`],
  [':process is missing', '{:type :invoke, :f :get, :key "1"}'],
  [':type must be a keyword', '{:process 1, :type invoke, :f :get, :key "1"}'],
  ['must be a keyword, such as :value', '{"process" 1}'],
  [':value is given twice', map('invoke', 'put', '1 :value 2')],
  ['exactly one map', get.trim() + get],
  ['exactly one map', `[${get.trim()}]`],
  ['not valid EDN', `${get}{:process 3, :type :ok`],
  ['not valid EDN', `${get.trim()}] [${get}`],
  ['not valid EDN', `${get.trim()}]`],
  ['not valid EDN', map('invoke', 'put', String.raw`"\q"`)],
])('the last line is refused with "%s" in %j', (cause, text) => {
  expect(() => operationsOf(text)).toThrow(`line ${text.trimEnd().split('\n').length}: `);
  expect(() => operationsOf(text)).toThrow(cause);
});

it('a file in another encoding is refused', () => {
  const text = map('invoke', 'put', '"é"');
  expect(() => readRecording(Buffer.from(`\ufeff${text}`, 'utf16le'))).toThrow('encoded in UTF-16');
  expect(() => readRecording(Buffer.from(text, 'latin1'))).toThrow('line 1: :value is not encoded in UTF-8');
});
