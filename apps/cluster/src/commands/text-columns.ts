/** Measures and wraps text in the columns of a terminal, where a character takes one or two, whatever its length. */

/** Emoji and the characters of East Asian scripts, which take two columns. */
const wide = /\p{Emoji_Presentation}|\ufe0f|^[\p{sc=Han}\p{sc=Hangul}\u3000-\u30ff\uff01-\uff60]/u;

/** Returns the number of columns that a line without control characters takes. */
export function widthOf(line: string): number {
  if (/^[ -~]*$/.test(line)) return line.length;
  return graphemesOf(line).reduce((sum, { width }) => sum + width, 0);
}

/** Breaks a line into rows of at most `columns`: at a space if possible, and otherwise between graphemes. */
export function* wrapLine(line: string, columns: number): Generator<string> {
  let row = { index: 0, column: 0 };
  let space = row;
  let column = 0;
  for (const { segment, index, width } of graphemesOf(line)) {
    if (segment === ' ') space = { index, column };
    while (column + width - row.column > columns && index > row.index) {
      const next = space.index > row.index ? space : { index, column };
      yield line.slice(row.index, next.index);
      row = next;
    }
    column += width;
  }
  yield line.slice(row.index);
}

function graphemesOf(line: string) {
  return Iterator.from(new Intl.Segmenter('en').segment(line)).map(({ segment, index }) => ({
    segment,
    index,
    width: wide.test(segment) ? 2 : 1,
  }));
}
