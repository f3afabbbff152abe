/** Results of the Raft paper for figure 16 (§9.3), with tolerances for another network and fewer trials. */
import { describe, expect, it } from 'vitest';
import { drawChart } from './chart.js';
import { meanMs, measureDowntime, quantileMs, tableOf } from './downtime.js';

const asInPaper = { trials: 60, seed: 1, preVote: false, giveUpMs: 10_000 };

function measured(leastMs: number, mostMs: number, preVote = false) {
  return measureDowntime({ leastMs, mostMs }, { ...asInPaper, preVote });
}

describe('time without a leader', () => {
  it('exceeds 10 s in most trials without randomness, because of split votes', () => {
    const none = measureDowntime({ leastMs: 150, mostMs: 150 }, { ...asInPaper, trials: 10 });
    expect(quantileMs(none, 0.5)).toBe(Number.POSITIVE_INFINITY);
  }, 30_000);

  it('has a median below 500 ms with 5 ms of randomness, and a maximum below 1 s with 50 ms', () => {
    expect(quantileMs(measured(150, 155), 0.5)).toBeLessThan(500);
    expect(quantileMs(measured(150, 200), 1)).toBeLessThan(1000);
  });

  it('is about 35 ms on average with timeouts of 12 to 24 ms', () => {
    const short = meanMs(measured(12, 24));
    expect(short).toBeGreaterThan(15);
    expect(short).toBeLessThan(60);
  });

  it('is shorter with pre-vote, because servers that cannot win do not split votes', () => {
    expect(quantileMs(measured(150, 155, true), 0.99)).toBeLessThan(quantileMs(measured(150, 155), 0.99));
  });

  it('is the same for the same seed, and different for other seeds', () => {
    const again = (seed: number) =>
      measureDowntime({ leastMs: 150, mostMs: 300 }, { ...asInPaper, seed }).timesMs;
    expect(again(1)).toEqual(again(1));
    expect(again(1)).not.toEqual(again(1000));
  });

  it('is shown for every range in the table and the chart', () => {
    const downtimes = [measured(50, 100), measured(100, 200)];
    expect(tableOf(downtimes, 10_000).match(/^\| \d+–\d+ ms/gm)).toHaveLength(2);
    const svg = drawChart('Figure 16', downtimes, { fromMs: 10, toMs: 1000 });
    expect(svg.match(/<polyline/g)).toHaveLength(2);
    expect(svg).not.toContain('NaN');
  });
});
