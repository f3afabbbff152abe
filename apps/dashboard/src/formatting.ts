/** Formats numbers, times and values for display. All functions are independent of the locale. */
import { formatBallot } from '@synod/paxos';

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;

/** Formats an integer with thousands separators: `12,345`. */
export function formatCount(value: number): string {
  return String(Math.trunc(value)).replace(/\B(?=(\d{3})+$)/g, ',');
}

/** Formats a rate. Values below ten have up to one decimal place, and larger values are rounded to integers. */
export function formatRate(perSecond: number): string {
  return perSecond < 9.95 && !Number.isInteger(perSecond)
    ? perSecond.toFixed(1)
    : formatCount(Math.round(perSecond));
}

/** Formats a share from 0 to 1 as a whole percentage: `25 %`. */
export function formatPercent(share: number): string {
  return `${Math.round(100 * share)} %`;
}

/** Formats a latency: `0.84 ms`, `12.5 ms`, `312 ms`, `1.25 s`. */
export function formatLatency(latencyMs: number): string {
  if (latencyMs < 9.995) return `${latencyMs.toFixed(2)} ms`;
  if (latencyMs < 99.95) return `${latencyMs.toFixed(1)} ms`;
  if (latencyMs < 999.5) return `${Math.round(latencyMs)} ms`;
  return `${(latencyMs / 1000).toFixed(2)} s`;
}

/** Formats a duration in its two greatest units: `42 s`, `3 min 5 s`, `2 h 7 min`, `4 d 1 h`. */
export function formatDuration(durationMs: number): string {
  const ms = Math.max(0, durationMs);
  if (ms < minuteMs) return `${Math.floor(ms / 1000)} s`;
  if (ms < hourMs) return `${Math.floor(ms / minuteMs)} min ${Math.floor((ms % minuteMs) / 1000)} s`;
  if (ms < dayMs) return `${Math.floor(ms / hourMs)} h ${Math.floor((ms % hourMs) / minuteMs)} min`;
  return `${Math.floor(ms / dayMs)} d ${Math.floor((ms % dayMs) / hourMs)} h`;
}

/** Formats a size: `0 B`, `512 MB`, `1.5 GB`. */
export function formatBytes(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  return `${formatRate(bytes / 1000 ** power)} ${['B', 'kB', 'MB', 'GB', 'TB'][power]}`;
}

/** Formats a time of day in the local time zone: `14:03:27`. */
export function formatTimeOfDay(timeMs: number): string {
  const time = new Date(timeMs);
  return [time.getHours(), time.getMinutes(), time.getSeconds()]
    .map((part) => String(part).padStart(2, '0'))
    .join(':');
}

/** Formats a count with its noun: `1 entry`, `3 entries`. */
export function formatAmount(value: number, one: string, many = `${one}s`): string {
  return `${formatCount(value)} ${value === 1 ? one : many}`;
}

/** Formats a list: `n1, n2 and n3`. */
export function formatList(items: readonly string[]): string {
  return new Intl.ListFormat('en-GB').format(items);
}

/** Formats a Raft term as `term 5`, and a Paxos ballot as `ballot 3.1` (round 3, started by member number 1). */
export function formatTerm(engine: string | undefined, term: number | undefined): string {
  if (term === undefined) return engine === 'paxos' ? 'ballot ?' : 'term ?';
  return engine === 'paxos' ? `ballot ${formatBallot(term)}` : `term ${formatCount(term)}`;
}

/** Rewrites plain numbers after the word "ballot" to the form `3.1` (Paxos round 3, started by the first member). */
export function formatBallots(text: string): string {
  return text.replace(/(?<=ballot )\d{4,}(?!\.?\d)/g, (ballot) => formatBallot(Number(ballot)));
}
