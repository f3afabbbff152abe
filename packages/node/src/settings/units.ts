/** Formats measured times and sizes for people, rounded to the greatest unit that fits. */

/** Formats the absolute value of a time in milliseconds, such as `380 ms` or `1.5 h`. */
export function formatDuration(signedMs: number): string {
  return inUnits(Math.abs(signedMs), { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1_000 }, 'ms');
}

/** Formats a number of bytes, such as `1.5 GiB`. */
export function formatBytes(bytes: number): string {
  return inUnits(bytes, { GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10 }, 'bytes');
}

function inUnits(value: number, units: Readonly<Record<string, number>>, smallest: string): string {
  const [unit, size] = Object.entries(units).find(([, each]) => value >= each * 0.995) ?? [smallest, 1];
  return `${Number((value / size).toFixed(value < 10 * size ? 1 : 0))} ${unit}`;
}
