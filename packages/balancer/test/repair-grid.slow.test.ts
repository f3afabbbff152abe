/**
 * Tests how soon a repaired server gets its share again, on a grid of faults, strategies and loads, in virtual time.
 * `SYNOD_BALANCER_TABLES=1` prints the figures, which the guide quotes.
 */
import { Timetable } from '@synod/core/memory';
import { expect, it } from 'vitest';
import { Balancer, type Outcome, Random, type Strategy } from '../src/index.js';
import { strategies } from './every-strategy.js';

type Answer = readonly [result: Outcome['result'], latencyMs: number];

interface Situation {
  readonly fault: Answer;
  readonly seconds: number;
  /** Default 3. */
  readonly servers?: number;
  /** Whether all servers have the fault, instead of the first. */
  readonly hitsAll?: boolean;
  /** With `hitsAll`, the others are repaired this many seconds before the first. */
  readonly lagSeconds?: number;
  /** Streams that each server holds from the start. */
  readonly streams?: number;
  /** From this second after the fault began, every good answer is a stream that stays open. */
  readonly onlyStreamsFrom?: number;
}

const refuses: Answer = ['failure', 1];
const hangs: Answer = ['failure', 1000];
const answers500: Answer = ['error', 1];
const isSlow: Answer = ['success', 400];
const faultAtMs = 7000;
const usualMs = 40;
const ratesPerServer = [10, 60];

const grid: readonly (readonly [string, Situation, secondsMax: number])[] = [
  ['a restart of 2 s', { fault: refuses, seconds: 2 }, 3],
  ['a restart of 7 s', { fault: refuses, seconds: 7 }, 6],
  ['a restart of one of six', { fault: refuses, seconds: 2, servers: 6 }, 6],
  ['a hang of 7 s', { fault: hangs, seconds: 7 }, 18],
  ['status 500', { fault: answers500, seconds: 30 }, 5],
  ['status 500, with open streams', { fault: answers500, seconds: 30, streams: 2 }, 5],
  ['refusals, with open streams', { fault: refuses, seconds: 7, streams: 20 }, 6],
  ['slowness, with open streams', { fault: isSlow, seconds: 10, streams: 2 }, 20],
  ['a restart, with only streams', { fault: refuses, seconds: 2, onlyStreamsFrom: -7 }, 3],
  ['status 500, with only streams since', { fault: answers500, seconds: 30, onlyStreamsFrom: 0 }, 5],
  ['all were down', { fault: refuses, seconds: 30, hitsAll: true }, 2],
  ['all hung', { fault: hangs, seconds: 30, hitsAll: true }, 2],
  ['all hung, and it is the last', { fault: hangs, seconds: 42, hitsAll: true, lagSeconds: 2 }, 6],
  ['all answered 500', { fault: answers500, seconds: 30, hitsAll: true }, 3],
];

it.each(grid)('a server gets its share again after %s', (name, situation, secondsMax) => {
  expect(lateReturns(name, situation, secondsMax)).toEqual([]);
});

// Ejections double, so the time depends on where the repair falls among them. Some lengths end just after a trial.
it.each([17, 30, 33, 45, 60, 65, 90, 120])(
  'a server that was down for %i s returns within as long again, plus 15 s',
  (seconds) => {
    expect(lateReturns(`${seconds} s down`, { fault: refuses, seconds }, seconds + 15)).toEqual([]);
  },
);

it.each([
  ['hangs', hangs, 5],
  ['refuses connections', refuses, 24],
])('a server that %s for five minutes gets few trials', (name, fault, trialsMax) => {
  const trialsOf = (strategy: Strategy, rate: number) => {
    const picks = simulate({ fault, seconds: 300 }, strategy, rate, 0).slice(20);
    return picks.flat().filter((server) => server === 0).length;
  };
  expect(measure(name, trialsOf, [10]).filter(({ value }) => value > trialsMax)).toEqual([]);
});

it.each(['LeastRequest', 'PeakEwma'] as const)('%s sends little to a server that is not repaired', (name) => {
  for (const rate of [2, ...ratesPerServer]) {
    const picks = simulate({ fault: answers500, seconds: 60 }, strategies[name](new Random(1)), rate, 0);
    expect(shareOf(0, picks.flat())).toBeLessThan(0.05);
  }
});

/** Returns the strategies and rates with which a repaired server needs more than `secondsMax` to get its share again. */
function lateReturns(title: string, situation: Situation, secondsMax: number) {
  const cells = measure(title, (strategy, rate) => {
    const { servers = 3, seconds, hitsAll } = situation;
    const picks = simulate(situation, strategy, rate, secondsMax + 10).slice(seconds);
    const repaired = hitsAll ? [...Array(servers).keys()] : [0];
    // The first second with half of an equal share, which the server then keeps on average.
    const secondOf = (server: number) =>
      picks.findIndex((now, at) =>
        [now, picks.slice(at, at + 10).flat()].every((some) => shareOf(server, some) >= 0.5 / servers),
      );
    return Math.max(...repaired.map(secondOf).map((second) => (second < 0 ? picks.length : second)));
  });
  return cells.filter(({ value }) => value > secondsMax);
}

function measure(
  title: string,
  figure: (strategy: Strategy, rate: number) => number,
  rates = ratesPerServer,
) {
  const cells = Object.entries(strategies).flatMap(([name, create]) =>
    rates.map((rate) => ({ name, rate, value: figure(create(new Random(1)), rate) })),
  );
  if (process.env.SYNOD_BALANCER_TABLES) console.log(`${title}:`, ...cells.map(({ value }) => value));
  return cells;
}

function shareOf(server: number, picks: readonly number[]): number {
  return picks.filter((each) => each === server).length / picks.length;
}

/** Sends requests at random times, without retries. Returns the servers that were picked in each second since the fault began. */
function simulate(situation: Situation, strategy: Strategy, rate: number, secondsAfter: number): number[][] {
  const { fault, seconds, servers = 3, hitsAll, lagSeconds = 0, streams = 0, onlyStreamsFrom } = situation;
  const random = new Random(2);
  const ids = Array.from({ length: servers }, (_, at) => `${at}`);
  const balancer = new Balancer({ endpoints: ids.map((id) => ({ id })), strategy });
  const pickAt = (nowMs: number, excluded?: string[]) => {
    const pick = balancer.pick({ nowMs, excluded });
    return pick.type === 'picked' ? pick : expect.unreachable();
  };
  for (let stream = 0; stream < streams * servers; stream++) {
    const others = ids.filter((_, at) => at !== stream % servers);
    balancer.answered(pickAt(0, others));
  }
  const picks = Array.from({ length: seconds + secondsAfter }, (): number[] => []);
  const ends = new Timetable<() => void>();
  const gapMs = () => (-Math.log(1 - random.float()) * 1000) / (rate * servers);
  for (let nowMs = 0; nowMs < faultAtMs + 1000 * picks.length; nowMs += gapMs()) {
    while (ends.nextAt <= nowMs) ends.take()?.();
    const pick = pickAt(nowMs);
    const second = Math.floor((nowMs - faultAtMs) / 1000);
    const server = Number(pick.endpoint.id);
    picks[second]?.push(server);
    const repairSecond = server === 0 ? seconds : seconds - lagSeconds;
    const isFaulty = second >= 0 && second < repairSecond && (hitsAll || server === 0);
    const [result, latencyMs]: Answer = isFaulty ? fault : ['success', usualMs * (0.5 + random.float())];
    const outcome = { result, nowMs: nowMs + latencyMs };
    const staysOpen = !isFaulty && onlyStreamsFrom !== undefined && second >= onlyStreamsFrom;
    ends.put(outcome.nowMs, () => (staysOpen ? balancer.answered(pick) : balancer.done(pick, outcome)));
  }
  return picks;
}
