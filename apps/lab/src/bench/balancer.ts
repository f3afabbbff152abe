/**
 * Measures the cost of picking an endpoint and reporting the request as done, with one request in flight. The peer is
 * the power of two choices of `load-balancers`, the fastest balancer on npm that we found which considers load.
 */
import {
  Balancer,
  type Endpoint,
  LeastRequest,
  Maglev,
  type Outcome,
  PeakEwma,
  type Pick,
  type PickContext,
  RingHash,
  RoundRobin,
  SmoothWeightedRoundRobin,
  type Strategy,
} from '@synod/balancer';
import { Random } from '@synod/core';
import { P2cBalancer } from 'load-balancers';
import { type Row, times } from '../measuring.js';
import { type BenchOptions, nanosecondsEach, takeTurns } from './harness.js';

type Picks = (count: number) => void;

const rounds = 7;
const warmUpPicks = 3000;

/** Measures the strategies and the peer with several numbers of endpoints. */
export async function measureBalancer({ durationMs }: BenchOptions): Promise<Row[]> {
  const rows: Row[] = [];
  const random = new Random(1);
  for (const size of [3, 100, 10_000]) {
    const pickers = Object.entries({
      'load-balancers P2cBalancer': peerPicks(size),
      'round robin': ourPicks(new RoundRobin({ random }), size),
      'weighted round robin': ourPicks(new SmoothWeightedRoundRobin({ random }), size),
      'least request': ourPicks(new LeastRequest({ random }), size),
      'peak EWMA': ourPicks(new PeakEwma({ random }), size),
      'ring hash': ourPicks(new RingHash({ random }), size),
      Maglev: ourPicks(new Maglev({ random }), size),
    });
    for (const [, picks] of pickers) picks(warmUpPicks);
    const roundMs = durationMs / pickers.length / rounds;
    const results = await takeTurns(pickers, rounds, ([, picks]) => nanosecondsEach(picks, roundMs));
    for (const { candidate, median, ofFirst } of results)
      rows.push({
        endpoints: size,
        'load balancer': candidate[0],
        'ns/pick': median(Number),
        'time / peer': times(ofFirst(Number)),
      });
  }
  return rows;
}

function peerPicks(size: number): Picks {
  const balancer = new P2cBalancer(size);
  return (count) => {
    for (let request = 0; request < count; request++) balancer.pick();
  };
}

function ourPicks(strategy: Strategy, size: number): Picks {
  const endpoints: readonly Endpoint[] = Array.from({ length: size }, (_, number) => ({
    id: `n${number}`,
    weight: 1 + (number % 3),
  }));
  const balancer = new Balancer({ endpoints, strategy });
  const context = { nowMs: 0, key: 0 } satisfies PickContext;
  const outcome = { result: 'success', nowMs: 0, latencyMs: 1 } satisfies Outcome;
  let reused: Pick | undefined;
  return (count) => {
    for (let request = 0; request < count; request++) {
      context.nowMs += 1;
      context.key += 1;
      outcome.nowMs = context.nowMs;
      const pick: ReturnType<typeof balancer.pick> = balancer.pick(context, reused);
      if (pick.type === 'none') continue;
      balancer.done(pick, outcome);
      reused = pick;
    }
  };
}
