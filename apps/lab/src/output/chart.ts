/** Charts as SVG: a plot area with grid lines, axes with linear or logarithmic scales, curves and a legend. */

/** Size of a picture and the margins around its plot area, in pixels. */
export interface Frame {
  readonly width: number;
  readonly height: number;
  readonly left: number;
  readonly right: number;
  readonly top: number;
  readonly bottom: number;
}

/** Maps a value to a coordinate in pixels, rounded to one decimal place. */
export type Scale = (value: number) => number;

/** Colours that colour-blind readers can tell apart (Okabe and Ito, 2002). */
export const colours = ['#000000', '#e69f00', '#56b4e9', '#009e73', '#d55e00', '#cc79a7'] as const;

/**
 * Returns a linear scale.
 *
 * @param from - The value that maps to `start`.
 * @param to - The value that maps to `end`.
 * @param start - Start of the axis, in pixels.
 * @param end - End of the axis, in pixels.
 */
export function linear(from: number, to: number, start: number, end: number): Scale {
  return (value) => tenths(start + ((value - from) / (to - from)) * (end - start));
}

/**
 * Returns a logarithmic scale. Values below `from` are shown at `from`.
 *
 * @param from - The value that maps to `start`, above 0.
 * @param to - The value that maps to `end`.
 * @param start - Start of the axis, in pixels.
 * @param end - End of the axis, in pixels.
 */
export function logarithmic(from: number, to: number, start: number, end: number): Scale {
  return (value) =>
    tenths(start + (Math.log(Math.max(value, from) / from) / Math.log(to / from)) * (end - start));
}

/**
 * Returns a complete picture as SVG.
 *
 * @param frame - Its size.
 * @param title - Title above the plot area.
 * @param parts - SVG elements, in drawing order.
 */
export function picture({ width, height, left }: Frame, title: string, parts: readonly string[]): string {
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" font-family="system-ui, sans-serif" font-size="12">`,
    `<title>${title}</title>`,
    `<rect width="${width}" height="${height}" fill="#ffffff"/>`,
    `<text x="${left}" y="20" font-size="14">${title}</text>`,
    ...parts,
    '</svg>',
    '',
  ].join('\n');
}

/** A value on an axis and its text. */
export type Mark = readonly [value: number, text: string | number];

/**
 * Returns horizontal grid lines with their labels.
 *
 * @param frame - Size and margins of the picture.
 * @param yOf - The vertical scale.
 * @param marks - Values and labels.
 */
export function rows({ width, left, right }: Frame, yOf: Scale, marks: readonly Mark[]): readonly string[] {
  return marks.map(([value, text]) => {
    const y = yOf(value);
    return [
      `<line x1="${left}" x2="${width - right}" y1="${y}" y2="${y}" stroke="#dddddd"/>`,
      `<text x="${left - 6}" y="${y + 4}" text-anchor="end">${text}</text>`,
    ].join('\n');
  });
}

/**
 * Returns vertical grid lines with their labels, and the name of the axis.
 *
 * @param frame - Size and margins of the picture.
 * @param xOf - The horizontal scale.
 * @param marks - Values and labels.
 * @param name - Name of the axis.
 */
export function columns(
  { width, height, left, right, top, bottom }: Frame,
  xOf: Scale,
  marks: readonly Mark[],
  name: string,
): readonly string[] {
  const lines = marks.map(([value, text]) => {
    const x = xOf(value);
    return [
      `<line x1="${x}" x2="${x}" y1="${top}" y2="${height - bottom}" stroke="#dddddd"/>`,
      `<text x="${x}" y="${height - bottom + 16}" text-anchor="middle">${text}</text>`,
    ].join('\n');
  });
  return [
    ...lines,
    `<text x="${(left + width - right) / 2}" y="${height - 8}" text-anchor="middle">${name}</text>`,
  ];
}

/** A point of the picture, in pixels. */
export type Point = readonly [x: number, y: number];

/**
 * Returns a line through points.
 *
 * @param colour - Its colour.
 * @param points - The points.
 * @param thickness - In pixels. Default 2.
 */
export function curve(colour: string, points: readonly Point[], thickness = 2): string {
  const places = points.map((point) => point.join()).join(' ');
  return `<polyline fill="none" stroke="${colour}" stroke-width="${thickness}" points="${places}"/>`;
}

/**
 * Returns dots.
 *
 * @param colour - Their colour.
 * @param points - Their positions.
 * @param radius - In pixels. Default 4.
 */
export function dots(colour: string, points: readonly Point[], radius = 4): readonly string[] {
  return points.map(([x, y]) => `<circle cx="${x}" cy="${y}" r="${radius}" fill="${colour}"/>`);
}

/**
 * Returns the legend, which is to the right of the plot area.
 *
 * @param frame - Size and margins of the picture.
 * @param entries - Colour and name of each entry.
 */
export function legend(
  { width, right, top }: Frame,
  entries: readonly { readonly colour: string; readonly name: string }[],
): readonly string[] {
  const x = width - right + 12;
  return entries.map(({ colour, name }, position) => {
    const y = top + 12 + position * 20;
    return [
      `<line x1="${x}" x2="${x + 24}" y1="${y - 4}" y2="${y - 4}" stroke="${colour}" stroke-width="2"/>`,
      `<text x="${x + 30}" y="${y}">${name}</text>`,
    ].join('\n');
  });
}

function tenths(value: number): number {
  return Math.round(value * 10) / 10;
}
