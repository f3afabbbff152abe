import { expect, it, vi } from 'vitest';
import { describeValue } from './describe-value.js';
import { printableLine, shellWord, shorten, shortenToBytes } from './printed-text.js';

const text = 'é😀\n\u001b[31m\u007f\u009b\u2028\u202e';

it('a printable line has no control characters, and JSON keeps its value', () => {
  expect(printableLine(text)).toBe('é😀 \\u001b[31m\\u007f\\u009b\\u2028\\u202e');
  expect(JSON.parse(printableLine(JSON.stringify(text)))).toBe(text);
  expect(describeValue(text)).toBe('"é😀\\n\\u001b[31m\\u007f\\u009b\\u2028\\u202e"');
});

it.each([
  ['./data/n1', './data/n1'],
  ['', "''"],
  ['my data; echo $x', "'my data; echo $x'"],
  ['http://[::1]:80', "'http://[::1]:80'"],
  ["it's", "'it'\\''s'"],
  ['a\nb\u009b', "'a'$'\\x0A''b'$'\\xC2\\x9B'''"],
])('quotes %j for a shell', (word, quoted) => {
  expect(printableLine(shellWord(word))).toBe(quoted);
});

it.each([
  ['abcd', 4, 0, 'abcd'],
  ['abcde', 4, 0, 'abc…'],
  ['abcde', 1, 0, '…'],
  ['abcdefgh', 6, 2, 'abc…gh'],
  ['ab😀 tail', 4, 0, 'ab…'],
  ['ab😀 tail', 5, 0, 'ab😀…'],
  ['a long text 😀', 6, 3, 'a … 😀'],
])('shortens %j to %i units, with %i for its end', (whole, lengthMax, endLengthMax, shortened) => {
  expect(shorten(whole, lengthMax, endLengthMax)).toBe(shortened);
});

it('keeps or omits each grapheme as a whole, at every limit', () => {
  const graphemes = [
    'a',
    '🇩🇪',
    '🇫🇷',
    '🇮🇹',
    '👨‍👩‍👧‍👦',
    '👍🏽',
    '❤️‍🔥',
    'e\u0301',
    'क्षि',
    '\u1100\u1161\u11a8',
    '\r\n',
    'z',
  ];
  const whole = graphemes.join('');
  const starts = graphemes.map((_, count) => graphemes.slice(0, count).join(''));
  const ends = graphemes.map((_, at) => graphemes.slice(at + 1).join(''));
  for (let lengthMax = 1; lengthMax < whole.length; lengthMax++)
    for (let endLengthMax = 0; endLengthMax < lengthMax; endLengthMax++) {
      const [start, end = ''] = shorten(whole, lengthMax, endLengthMax).split('…');
      expect(start).toBe(starts.findLast(({ length }) => length < lengthMax - endLengthMax));
      expect(ends.filter(({ length }) => length <= endLengthMax)).toContain(end);
    }
});

it('omits a grapheme that exceeds the limit, and looks only at the ends of a huge text', () => {
  using segment = vi.spyOn(Intl.Segmenter.prototype, 'segment');
  expect(shorten(`ab${'\u0301'.repeat(1_000_000)}`, 20, 5)).toBe('a…');
  expect(shorten('🇩🇪'.repeat(1_000_000), 10)).toBe('🇩🇪🇩🇪…');
  expect(Math.max(...segment.mock.calls.map(([part]) => part.length))).toBeLessThan(25);
});

it.each([
  ['שלום', 'שלום'],
  ['שלום עולם', 'שלום…'],
  ['x'.repeat(50), `${'x'.repeat(9)}…`],
  ['😀'.repeat(50), '😀…'],
])('shortens %j to at most 12 bytes', (whole, shortened) => {
  expect(shortenToBytes(whole, 12)).toBe(shortened);
});

it('describes a long string without splitting a grapheme', () => {
  expect(describeValue(`${'x'.repeat(98)}😀 tail`)).toMatch(/ begins with "x{98}…"$/);
});
