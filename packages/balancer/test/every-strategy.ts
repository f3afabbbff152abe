/** Each strategy with a seed. */
import * as parts from '../src/index.js';

export const strategies = {
  default: (random) =>
    new parts.PriorityTiers({ random, strategy: () => new parts.AdaptiveRoundRobin({ random }) }),
  RoundRobin: (random) => new parts.RoundRobin({ random }),
  SmoothWeightedRoundRobin: (random) => new parts.SmoothWeightedRoundRobin({ random }),
  LeastRequest: (random) => new parts.LeastRequest({ random }),
  PeakEwma: (random) => new parts.PeakEwma({ random }),
  RingHash: (random) => new parts.RingHash({ random }),
  Maglev: (random) => new parts.Maglev({ random, tableSize: 251, loadFactor: 1.25 }),
} satisfies Record<string, (random: parts.Random) => parts.Strategy>;
