/**
 * Building blocks for consensus engines of any protocol: a buffer for effects, read barriers, leader leases, leadership
 * transfer, the memberships of a log, and the options that all engines have.
 *
 * @packageDocumentation
 */

export type { FieldVisitor, ValueClasses } from '../encoding/plain-values.js';
export * from './checkpoint.js';
export * from './inputs.js';
export * from './lease.js';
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
export * from './options.js';
export * from './outbox.js';
export * from './read-barriers.js';
export * from './requests.js';
export * from './start.js';
export * from './transfer.js';
