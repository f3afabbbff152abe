/**
 * Client-side load balancing: chooses the endpoint of each request from a set that can change, with weights and health.
 * Also has a phi-accrual failure detector. This entry point uses no clock, socket or timer: with the option
 * `random: new Random(seed)`, the same calls give the same picks. `@synod/balancer/fetch` and `@synod/balancer/undici`
 * apply it to HTTP requests.
 *
 * @example
 * ```ts
 * import { Balancer } from '@synod/balancer';
 *
 * const balancer = new Balancer({
 *   endpoints: [
 *     { id: 'n1', url: 'http://127.0.0.1:7001' },
 *     { id: 'n2', url: 'http://127.0.0.1:7002' },
 *   ],
 * });
 * const pick = balancer.pick({ nowMs: performance.now() });
 * if (pick.type === 'picked') {
 *   console.log(`asking ${pick.endpoint.url}`);
 *   balancer.done(pick, { result: 'success', nowMs: performance.now() });
 * }
 * ```
 *
 * @mergeModuleWith <project>
 * @packageDocumentation
 */

export { Random } from '@synod/core';
export { Balancer, type BalancerOptions } from './balancer.js';
export {
  type Endpoint,
  noSlot,
  priorityMax,
  type Slot,
  weightMax,
  weightMin,
} from './endpoint.js';
export type { EndpointStatus, Explanation } from './endpoint-status.js';
export { ActiveChecks, type ActiveChecksOptions } from './health/active-checks.js';
export { EndpointHealth, type EndpointHealthStatus } from './health/endpoint-health.js';
export type { Health, HealthVerdicts } from './health/health.js';
export type { EjectionOptions, EndpointHealthOptions, HealthEvent } from './health/health-settings.js';
export type { SuccessRateOptions } from './health/outlier-arithmetic.js';
export type { SlowStartOptions } from './health/slow-start.js';
export { PhiAccrualDetector } from './phi/phi-accrual-detector.js';
export type { PhiOptions } from './phi/phi-options.js';
export { type IntervalStatistics, type PhiForm, suspicionLevel } from './phi/suspicion-level.js';
export type { PhiEvent, PhiPeerStatus } from './phi/watched-peer.js';
export { type NoEndpoint, type Outcome, Pick, type PickContext } from './pick.js';
export { Hedging, type HedgingOptions, RetryBudget, type RetryBudgetOptions } from './retries.js';
export type { EndpointView } from './slot-table.js';
export type { StickyOptions } from './sticky-keys.js';
export { AdaptiveRoundRobin } from './strategies/adaptive-round-robin.js';
export type { HashOptions, HashTable } from './strategies/hashing.js';
export type { FailurePenaltyOptions } from './strategies/least-request.js';
export { LeastRequest } from './strategies/least-request.js';
export { Maglev, type MaglevOptions } from './strategies/maglev.js';
export { PeakEwma, type PeakEwmaOptions } from './strategies/peak-ewma.js';
export { PriorityTiers, type PriorityTiersOptions } from './strategies/priority-tiers.js';
export { RingHash, type RingHashOptions } from './strategies/ring-hash.js';
export { RoundRobin, type RoundRobinOptions } from './strategies/round-robin.js';
export type { Strategy } from './strategies/strategy.js';
export {
  SmoothWeightedRoundRobin,
  type SmoothWeightedRoundRobinOptions,
} from './strategies/weighted-round-robin.js';
