import { afterEach, expect, it, vi } from 'vitest';
import { alignColumns, failure, paintFor, printError, printMessage } from './terminal.js';

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

function errorOutputOf(print: () => void): string {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  print();
  return write.mock.calls.map(([text]) => text).join('');
}

it("prints the program's colours, but not the control characters of a name", () => {
  vi.stubEnv('NO_COLOR', undefined).stubEnv('TERM', 'xterm');
  const { red } = paintFor({ isTTY: true } as NodeJS.WriteStream);
  expect(errorOutputOf(() => printMessage(red('shop\u001b[0m\nFORGED')))).toBe(
    '\u001b[31mshop\\u001b[0m FORGED\u001b[0m\n',
  );
});

it('prints each cause of an error on one line', () => {
  vi.stubEnv('NO_COLOR', '1');
  const error = Object.assign(failure('NO_LEADER', 'a\nb'), { cause: new Error('c\u009b') });
  expect(errorOutputOf(() => printError(error))).toBe('error NO_LEADER: a b\n  caused by c\\u009b\n');
});

it('aligns cleaned cells, in a table of any length', () => {
  const rows = Array.from({ length: 200_000 }, () => ['a', 'b']);
  expect(alignColumns([['\u001b', 'b'], ...rows]).slice(0, 2)).toEqual(['\\u001b  b', 'a       b']);
});
