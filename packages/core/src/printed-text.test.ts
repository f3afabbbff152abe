import { expect, it } from 'vitest';
import { describeValue } from './describe-value.js';
import { printableLine, shellWord } from './printed-text.js';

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
