/** Runs all experiments and creates the tables of the guide, with the results of the papers for comparison. */
import { percent, table } from '../output/table.js';
import type { Effort } from './effort.js';
import { networkConditions } from './heartbeat-trace.js';
import { type Accuracy, measureAccuracy } from './phi-accuracy.js';
import { type Family, families } from './phi-candidates.js';
import {
  type Configuration,
  configurations,
  type FalsePositives,
  measureFalsePositives,
} from './swim-accuracy.js';
import { type Detection, measureDetection } from './swim-detection.js';
import { measureLoad, measureSpread } from './swim-load.js';

/** Results of one kind of detector under the worst network conditions, for each of its settings. */
export interface Curve {
  readonly name: string;
  readonly points: readonly { readonly name: string; readonly accuracy: Accuracy }[];
}

/** The results of all experiments. */
export interface Report {
  /** The tables in Markdown. */
  readonly text: string;
  /** Results under the worst network conditions, for the chart. */
  readonly curves: readonly Curve[];
}

/**
 * Runs all experiments.
 *
 * @param effort - Size of the experiments.
 * @param seed - First seed.
 * @param progress - Called with the name of the next experiment.
 */
export function makeReport(effort: Effort, seed: number, progress: (what: string) => void): Report {
  const curves: Curve[] = [];
  const sections = [
    '### Heartbeats',
    '',
    phiTable(effort, seed, progress, curves),
    '### Crash detection with SWIM',
    '',
    detectionTable(effort, seed, progress),
    '### Messages',
    '',
    loadTable(effort, seed, progress),
    '### Spread of updates',
    '',
    spreadTable(effort, seed, progress),
    '### Slow members',
    '',
    falsePositiveTable(effort, seed, progress),
  ];
  return { text: sections.join('\n'), curves };
}

function phiTable(effort: Effort, seed: number, progress: (what: string) => void, curves: Curve[]): string {
  const rows: (string | number)[][] = [];
  for (const family of families) {
    progress(`heartbeats: ${family.name}`);
    const points = family.candidates.map((candidate) => {
      const all = networkConditions.map((conditions) =>
        measureAccuracy(candidate, conditions, effort.heartbeatHours, seed),
      );
      const cells = all.map(
        ({ mistakesPerHour, detectionMs }) => `${few(mistakesPerHour)} / ${seconds(detectionMs)}`,
      );
      rows.push([`${family.name}, ${candidate.name}`, ...cells]);
      return { name: candidate.name, accuracy: all[all.length - 1] ?? noAccuracy };
    });
    curves.push(curveOf(family, points));
  }
  return table(
    ['false positives per hour / mean detection time in s', ...networkConditions.map(({ name }) => name)],
    rows,
  );
}

const noAccuracy: Accuracy = { mistakesPerHour: 0, suspectedShare: 0, detectionMs: 0, longestDetectionMs: 0 };

function curveOf({ name }: Family, points: Curve['points']): Curve {
  return { name, points };
}

function detectionTable(effort: Effort, seed: number, progress: (what: string) => void): string {
  const rows: (string | number)[][] = [];
  for (const { name, swim } of [
    { name: '', swim: {} },
    { name: ', fixed suspicion timeout', swim: { suspicionMaxMultiplier: 1 } },
  ]) {
    for (const members of name === '' ? effort.groupSizes : effort.groupSizes.slice(-1)) {
      progress(`crashes in groups of ${members}${name}`);
      rows.push([`${members}${name}`, ...cellsOf(measureDetection(members, effort.crashes, seed, swim))]);
    }
  }
  const first = 1 - 1 / Math.E;
  const inPaper = [first, first / Math.E, first / Math.E ** 2].map((share) => percent(share));
  rows.push(['theory, for large groups', (1 / first).toFixed(2), ...inPaper, '', '', '', '']);
  const head = [
    'members',
    'periods until first failed ping (mean)',
    'in the 1st period',
    'in the 2nd',
    'in the 3rd',
    'latest period',
  ];
  return table([...head, 'suspected after periods', 'declared dead after', 'known to all after'], rows);
}

function cellsOf({ firstPeriods, suspectedAfter, diedAfter, spreadIn }: Detection): readonly string[] {
  const share = (period: number) =>
    percent(firstPeriods.filter((one) => one === period).length / firstPeriods.length);
  const first = [mean(firstPeriods).toFixed(2), share(1), share(2), share(3), longest(firstPeriods)];
  return [...first, mean(suspectedAfter).toFixed(2), mean(diedAfter).toFixed(1), mean(spreadIn).toFixed(2)];
}

function longest(list: Detection['firstPeriods']): string {
  return String(list.reduce((most, one) => Math.max(most, one), 0));
}

function loadTable(effort: Effort, seed: number, progress: (what: string) => void): string {
  const rows: (string | number)[][] = [];
  for (const loss of [0, 0.05, 0.2]) {
    for (const members of [8, ...effort.groupSizes.slice(-1)]) {
      progress(`messages in a group of ${members}`);
      const load = measureLoad(members, loss, effort.loadPeriods, seed);
      const figures = [load.messages.toFixed(2), load.expected.toFixed(2), load.bytes.toFixed(0)];
      rows.push([percent(loss), members, ...figures]);
    }
  }
  return table(['loss', 'members', 'messages per member and period', 'theory', 'bytes'], rows);
}

function spreadTable(effort: Effort, seed: number, progress: (what: string) => void): string {
  const rows = effort.spreadSizes.map((members) => {
    progress(`spread of updates in groups of ${members}`);
    const { half, all } = measureSpread(members, effort.newcomers, seed);
    return [members, half.toFixed(2), all.toFixed(2), (all / Math.log2(members)).toFixed(2)];
  });
  return table(
    ['members', 'periods until half of the members know', 'until all know', 'until all know / log2(members)'],
    rows,
  );
}

function falsePositiveTable(effort: Effort, seed: number, progress: (what: string) => void): string {
  const totals = configurations.map((configuration) => {
    progress(`slow members: ${configuration.name}`);
    return { configuration, ...falsePositivesOf(configuration, effort, seed) };
  });
  const plain = totals.find(({ configuration }) => configuration.name === 'SWIM');
  const rows = totals.map(({ configuration, byAnyone, byHealthy, messages }) => {
    const cells = [byAnyone, ratio(plain?.byAnyone, byAnyone), byHealthy, ratio(plain?.byHealthy, byHealthy)];
    return [configuration.name, ...cells, (messages / (plain?.messages ?? 1)).toFixed(2)];
  });
  const head = [
    '',
    'healthy members declared dead by any member',
    'SWIM / this',
    'by healthy members',
    'SWIM / this',
  ];
  return table([...head, 'messages / SWIM'], rows);
}

function falsePositivesOf(configuration: Configuration, effort: Effort, seed: number): FalsePositives {
  const total = { byAnyone: 0, byHealthy: 0, messages: 0 };
  for (const slow of effort.slowMembers) {
    for (const pauseMs of effort.pausesMs) {
      for (let run = 0; run < effort.slowRuns; run++) {
        const slowness = {
          members: effort.slowGroup,
          slow,
          pauseMs,
          runMs: 1000,
          durationMs: effort.slowDurationMs,
        };
        const { byAnyone, byHealthy, messages } = measureFalsePositives(configuration, slowness, seed + run);
        total.byAnyone += byAnyone;
        total.byHealthy += byHealthy;
        total.messages += messages;
      }
    }
  }
  return total;
}

function ratio(plain: number | undefined, own: number): string {
  if (plain === undefined || plain === 0) return '';
  return own === 0 ? `> ${plain}` : (plain / own).toFixed(1);
}

function mean(list: readonly number[]): number {
  return list.reduce((sum, one) => sum + one, 0) / list.length;
}

function few(perHour: number): string {
  if (perHour === 0) return '0';
  return perHour < 10 ? perHour.toFixed(2) : perHour.toFixed(0);
}

function seconds(ms: number): string {
  return (ms / 1000).toFixed(2);
}
