/**
 * Building blocks for consensus engines of any protocol: a buffer for effects, read barriers, leader leases, leadership
 * transfer, the memberships of a log, and the options that all engines have.
 *
 * @packageDocumentation
 */

export type { FieldVisitor, ValueClasses } from '../encoding/plain-values.js';
export { type CheckpointFormat, readCheckpoint, writeCheckpoint } from './checkpoint.js';
export { checkInput, type FieldChecks, field, messageCheck } from './inputs.js';
export {
  isBoundByLease,
  Lease,
  type LeaseHolder,
  leaseStatus,
  leaseTicksLeft,
} from './lease.js';
export {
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
export {
  type EngineView,
  explainPassive,
  type LeaderView,
  leaderHint,
  readByLeader,
  reasonNotLeader,
  receiveReadAnswer,
  refuseExcessRead,
  refuseRead,
  tickForwardedReads,
} from './requests.js';
export { type Founders, resolveFounders, resolveStart, type StartOptions } from './start.js';
export {
  abortTransfer,
  endTransfer,
  mostAdvancedVoter,
  startTransfer,
  type Transfer,
  type TransferView,
} from './transfer.js';
