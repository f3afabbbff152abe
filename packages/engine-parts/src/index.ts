/**
 * Building blocks for consensus engines of any protocol: the state and the options that all engines have, a buffer for
 * effects, read barriers, leader leases, leadership transfer, and the memberships of a log.
 *
 * This package is not published. `@synod/raft` and `@synod/paxos` bundle it, so that the version of an engine covers
 * all of its logic. Types that their public declarations need are in `@synod/core`.
 *
 * @packageDocumentation
 */

export * from './checkpoint.js';
export * from './election-clock.js';
export * from './engine-state.js';
export * from './engine-status.js';
export * from './group.js';
export * from './hand-over.js';
export { checkInput, field } from './inputs.js';
export { isBoundByLease, Lease, type LeaseHolder, leaseTicksLeft, leaseTicksToSave } from './lease.js';
export {
  decodeMembership,
  type EffectiveMembership,
  encodeMembership,
  holdsMembership,
  Memberships,
  type Reason,
  reasonBehind,
  reasonConflict,
  reasonInvalid,
  reasonTooLarge,
} from './memberships.js';
export * from './message-format.js';
export {
  resolveSharedLimits,
  type SharedSettings,
  withTiming,
} from './options.js';
export * from './outbox.js';
export * from './read-barriers.js';
export { endRepairIfComplete, explainRepair, type Repair } from './repair.js';
export {
  acceptCommands,
  explainPassive,
  readByLeader,
  reasonNotLeader,
  receiveReadAnswer,
  refuseExcessRead,
  refuseProposal,
  refuseRead,
  refuseReplacedThrough,
  refuseSuperseded,
  resolveReplaced,
  tickForwardedReads,
  waitingReads,
  withoutProposal,
} from './requests.js';
export * from './saved-fingerprint.js';
export * from './start.js';
export * from './transfer.js';
