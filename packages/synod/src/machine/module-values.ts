/**
 * Recognizes values that a module has read from the platform while it was loaded, as in `const started = Date.now()`.
 * All simulated nodes share the module, so comparing them cannot reveal such a value.
 */
import { hostname } from 'node:os';
import { isContainer } from '../state/container.js';

/** Shorter names of hosts and directories could occur in a state by chance. */
const nameLengthMin = 8;

/** Describes the first value in plain data that comes from this process; `undefined` if there is none. */
export function findProcessValue(data: unknown): string | undefined {
  const [startMs, nowMs] = [Math.floor(performance.timeOrigin), Date.now()];
  const names = [hostname(), process.cwd()].filter((name) => name.length >= nameLengthMin);
  const isRealTime = (ms: number) => ms >= startMs && ms <= nowMs;
  const pending = [data];
  while (pending.length > 0) {
    const value = pending.pop();
    if (isContainer(value)) {
      for (const part of Symbol.iterator in value ? value : Object.entries(value)) pending.push(part);
    } else if (typeof value === 'string') {
      const name = names.find((each) => value.includes(each));
      if (name !== undefined) return `the name ${JSON.stringify(name)} from this machine`;
      for (const [digits] of value.matchAll(/\d{13}/g)) pending.push(Number(digits));
      for (const [time] of value.matchAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g)) pending.push(Date.parse(time));
    } else if ((typeof value === 'number' || value instanceof Date) && isRealTime(Number(value)))
      return `the real time ${new Date(value).toISOString()}`;
  }
  return undefined;
}
