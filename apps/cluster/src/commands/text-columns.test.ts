import { expect, it } from 'vitest';
import { alignColumns } from './terminal.js';
import { wrapLine } from './text-columns.js';

const family = '👨‍👩‍👧‍👦';

it('aligns cells by the columns that they take', () => {
  const cells = ['abcd', family, '🇩🇪❤️', '日本', 'e\u0301'];
  expect(alignColumns(cells.map((cell) => [cell, '|']))).toEqual([
    'abcd  |',
    `${family}    |`,
    '🇩🇪❤️  |',
    '日本  |',
    'e\u0301     |',
  ]);
});

it.each([
  ['', ['']],
  ['ab cd efg', ['ab cd', ' efg']],
  ['abcdefg', ['abcde', 'fg']],
  [`a${family.repeat(3)}`, [`a${family}${family}`, family]],
  ['日本語です', ['日本', '語で', 'す']],
])('wraps %j at spaces, or else between graphemes', (line, rows) => {
  expect([...wrapLine(line, 5)]).toEqual(rows);
});
