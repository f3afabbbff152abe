/** Results of the papers on failure detectors, with tolerances for few trials. */
import { describe, expect, it } from 'vitest';
import { drawTradeOff } from './chart.js';
import { drawTrace, networkConditions } from './heartbeat-trace.js';
import { measureAccuracy } from './phi-accuracy.js';
import { families } from './phi-candidates.js';
import { configurations, measureFalsePositives } from './swim-accuracy.js';
import { measureDetection } from './swim-detection.js';
import { measureLoad, measureSpread } from './swim-load.js';

const mean = (list: readonly number[]) => list.reduce((sum, one) => sum + one, 0) / list.length;
const worst = networkConditions.filter(({ name }) => name === 'all of it');

describe('drawTrace', () => {
  it('loses, delays and pauses heartbeats at the given rates', () => {
    const [conditions] = worst;
    if (conditions === undefined) throw new Error('no such network conditions');
    const trace = drawTrace(conditions, 3_600_000, 1);
    const lost = trace.filter(({ arrivedAtMs }) => arrivedAtMs === Number.POSITIVE_INFINITY).length;
    expect(lost / trace.length).toBeCloseTo(0.1, 1);
    const delays = trace.map(({ sentAtMs, arrivedAtMs }) => arrivedAtMs - sentAtMs).filter(Number.isFinite);
    expect(mean(delays)).toBeGreaterThan(185);
    expect(mean(delays)).toBeLessThan(225);
    const pauses = trace.filter(
      ({ sentAtMs }, place) => sentAtMs - (trace[place - 1]?.sentAtMs ?? 0) > 1900,
    ).length;
    expect(pauses).toBeGreaterThan(20);
    expect(trace).toEqual(drawTrace(conditions, 3_600_000, 1));
  });

  it('has fewer false positives and longer detection times with more conservative settings, for every detector', () => {
    for (const { candidates } of families) {
      const all = worst.flatMap((conditions) =>
        candidates.map((one) => measureAccuracy(one, conditions, 0.3, 2)),
      );
      expect(all.length).toBeGreaterThan(5);
      for (const [place, { mistakesPerHour, detectionMs }] of all.entries()) {
        const before = all[place - 1];
        if (before === undefined) continue;
        expect(detectionMs).toBeGreaterThan(before.detectionMs);
        expect(mistakesPerHour).toBeLessThanOrEqual(before.mistakesPerHour);
      }
    }
  });

  it('has no false positives with phi 8 and an acceptable pause of 3 s, and detects a crash within ten seconds', () => {
    const family = families.find(({ name }) => name === 'phi, exact normal, pause of 3 s');
    const candidate = family?.candidates.find(({ name }) => name === 'phi 8');
    if (candidate === undefined) throw new Error('no such detector');
    for (const conditions of networkConditions) {
      const { mistakesPerHour, longestDetectionMs } = measureAccuracy(candidate, conditions, 0.5, 3);
      expect(mistakesPerHour).toBe(0);
      expect(longestDetectionMs).toBeLessThan(10_000);
    }
  });
});

describe('a SWIM group', () => {
  it('first pings a crashed member in period e/(e-1) on average', () => {
    const { firstPeriods, suspectedAfter } = measureDetection(16, 80, 1);
    expect(mean(firstPeriods)).toBeGreaterThan(1.35);
    expect(mean(firstPeriods)).toBeLessThan(1.85);
    // A probe takes a whole period to fail.
    for (const periods of suspectedAfter) expect(periods).toBeGreaterThanOrEqual(1);
  }, 30_000);

  it('sends as many messages per member as expected, independent of the group size', () => {
    for (const members of [8, 32]) {
      const { messages, expected } = measureLoad(members, 0, 20, 1);
      expect(messages).toBeCloseTo(expected, 1);
    }
    const { messages, expected } = measureLoad(32, 0.1, 60, 1);
    expect(Math.abs(messages / expected - 1)).toBeLessThan(0.1);
  });

  it('spreads updates in a time that grows with the logarithm of the group size', () => {
    const small = measureSpread(8, 3, 1);
    const large = measureSpread(128, 3, 1);
    expect(small.all).toBeLessThan(4);
    // Sixteen times as many members need less than four times as long.
    expect(large.all / small.all).toBeLessThan(4);
  }, 30_000);

  it('with Lifeguard, declares fifty times fewer healthy members dead because of slow ones', () => {
    const slowness = { members: 32, slow: 4, pauseMs: 16_000, runMs: 1000, durationMs: 120_000 };
    const falsePositivesOf = (name: string) => {
      const configuration = configurations.find((one) => one.name === name);
      if (configuration === undefined) throw new Error(`no configuration ${name}`);
      return measureFalsePositives(configuration, slowness, 1).byAnyone;
    };
    const swim = falsePositivesOf('SWIM');
    expect(falsePositivesOf('SWIM without suspicion')).toBeGreaterThan(swim);
    expect(falsePositivesOf('with local health (LHA-Probe)')).toBeLessThan(swim);
    expect(swim).toBeGreaterThan(50 * falsePositivesOf('Lifeguard: all three'));
  }, 30_000);
});

it('the chart has one curve for each detector', () => {
  const accuracy = { mistakesPerHour: 0, suspectedShare: 0, detectionMs: 2000, longestDetectionMs: 3000 };
  const svg = drawTradeOff('x', [{ name: 'one', points: [{ name: 'phi 1', accuracy }] }]);
  expect(svg.match(/<polyline/g)).toHaveLength(1);
  expect(svg).not.toContain('NaN');
});
