/** Summarizes and formats measurements. */
import type { DiskSignals } from '../rest/explain-documents.js';
import { limits } from './limits.js';

/** Returns the lower median; `undefined` for an empty list. */
export function median(values: readonly number[]): number | undefined {
  return [...values].sort((left, right) => left - right)[(values.length - 1) >> 1];
}

/** Formats the absolute value of a time in milliseconds, such as `380 ms` or `1.5 h`. */
export function formatDuration(signedMs: number): string {
  return inUnits(Math.abs(signedMs), { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1_000 }, 'ms');
}

/** Formats a number of bytes, such as `1.5 GiB`. */
export function formatBytes(bytes: number): string {
  return inUnits(bytes, { GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10 }, 'bytes');
}

/** Formats a count with its noun, such as `1 key` or `2 keys`. */
export function formatAmount(count: number, one: string, many = `${one}s`): string {
  return `${count} ${count === 1 ? one : many}`;
}

/** Describes the speed of a disk. */
export function describeSync({ syncMs = 0, blockedMs }: DiskSignals): string {
  return blockedMs > limits.blockedMs
    ? `no write has become durable for ${formatDuration(blockedMs)}`
    : `a sync takes ${formatDuration(syncMs)}`;
}

/** Describes the free space of a disk. */
export function describeSpace({ freeBytes = 0, totalBytes = 0 }: DiskSignals): string {
  return `${formatBytes(freeBytes)} of ${formatBytes(totalBytes)} are free`;
}

/** Describes a jump of the wall clock. */
export function describeStep(stepMs: number): string {
  return `the clock jumped ${formatDuration(stepMs)} ${stepMs > 0 ? 'forwards' : 'backwards'}`;
}

function inUnits(value: number, units: Readonly<Record<string, number>>, smallest: string): string {
  const [unit, size] = Object.entries(units).find(([, each]) => value >= each * 0.995) ?? [smallest, 1];
  return `${Number((value / size).toFixed(value < 10 * size ? 1 : 0))} ${unit}`;
}
