/**
 * Parts for authors of consensus engines that do not depend on a protocol: untaken effects, reads that wait for a read
 * barrier, leader leases, the memberships of a log, and the options that all engines have.
 *
 * @packageDocumentation
 */
export {
  isBoundByLease,
  Lease,
  type LeaseHolder,
  leaseStatus,
  leaseTicksLeft,
} from './lease.js';
export {
  type Reason,
  reasonBehind,
  reasonConflict,
  reasonInvalid,
  reasonTooLarge,
} from './membership-checks.js';
export {
  decodeMembership,
  type EffectiveMembership,
  encodeMembership,
  holdsMembership,
  Memberships,
} from './memberships.js';
export {
  type ElectionTimer,
  type LeaseBound,
  resetElectionClock,
  resolveLogAndLeadership,
  resolveTiming,
  type SharedLimits,
  type SharedSettings,
  withTiming,
} from './options.js';
export { Outbox } from './outbox.js';
export { type FollowerReader, ReadBarriers, type ReadBatch, type Reader } from './read-barriers.js';
export { type LeaderView, leaderCode, leaderHint, reasonNotLeader, refuseRead } from './refusals.js';
