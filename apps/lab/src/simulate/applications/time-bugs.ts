/** Bugs that are planted into the time of a machine, to check that the rules of `time-tasks.ts` find them. */
import type * as synod from 'synod';
import { bugsIn, type PlantedBug, withFaults } from '../bugs/planted-bug.js';

const inMachine = bugsIn<typeof synod>('synod', 'index.ts', (changed) => ({ synod: changed }), {
  product: 'machine',
});
const halfSpeed = 'Math.floor((elapsedMs + carriedMs) / 2)';

const bugs: readonly PlantedBug[] = [
  inMachine('now-goes-back', "gives handlers the leader's clock, even if that is behind an earlier now", {
    file: 'synod/machine/time.ts',
    from: `Math.max(stamp.nowMs, nowMs + ${halfSpeed})`,
    to: 'stamp.nowMs',
  }),
  inMachine('now-stands-still', 'stops now until the clock has caught up', {
    file: 'synod/machine/time.ts',
    from: halfSpeed,
    to: '0',
  }),
  inMachine('now-stays-ahead', 'advances a now that is ahead almost as fast as the clock', {
    file: 'synod/machine/time.ts',
    from: halfSpeed,
    to: 'Math.floor(0.98 * elapsedMs)',
  }),
  inMachine('at-counts-uptime', 'turns a time of day into a delay, which ends early while now is slow', {
    file: 'synod/machine/timers.ts',
    from: ', atMs: start.atMs };',
    to: ' };',
  }),
  inMachine('at-fires-twice', 'leaves a timer of at in the replicated data when it fires', {
    file: 'synod/machine/timers.ts',
    from: 'timers.delete(id);\n      this.#current.delete(id);',
    to: 'if (timers.get(id)?.atMs === undefined) timers.delete(id);\n      this.#current.delete(id);',
  }),
  inMachine('at-not-inherited', 'forgets the timers of at when the leader changes', {
    file: 'synod/machine/timers.ts',
    from: 'for (const [id, timer] of committed.timers) {',
    to: 'for (const [id, timer] of committed.timers) { if (timer.atMs !== undefined) continue;',
  }),
];

/** The planted bugs, some with the kinds of faults that reveal them. */
export const timeBugs = withFaults(bugs, undefined, {
  'at-fires-twice': ['transfer', 'kill'],
  'at-not-inherited': ['transfer', 'kill'],
});
