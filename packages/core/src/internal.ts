/**
 * Helpers that the packages of Synod share: argument checks, descriptions of values for error messages, assertions and
 * timer limits. They are not meant for applications, and may change in any minor version.
 *
 * @packageDocumentation
 */

export { type AbortSource, onAbort } from './abort-listeners.js';
export {
  isBytes,
  nearestName,
  parseArray,
  parseBytes,
  parseChoice,
  parseFunction,
  parseFunctions,
  parseKnown,
  parseNumber,
  parseObject,
  parseString,
} from './checks/arguments.js';
export { type CallbackFailure, CallbackGuard, describeAsyncValue } from './checks/callback-guard.js';
export { CheckedStateMachine } from './checks/checked-state-machine.js';
export { describeContent, describeThrown, describeValue } from './checks/describe-value.js';
export { checkLane, checkPayload, guardHandler, helloRefusalCodes } from './checks/transport-checks.js';
export { timerDelayMs, timerDelayMsMax } from './contracts/clock.js';
export { BytePool } from './encoding/bytes.js';
export { type EngineSizes, entryDataBytesMax, resolveSizes } from './engine/engine-limits.js';
export { entryBytes, entryKinds } from './engine/entry.js';
export { nextOrdinal, readNodeId, sameMembership } from './engine/membership.js';
export { invariant, unreachable } from './errors.js';
export { parseInteger, parseNodeId } from './ids.js';
export { type Deferred, deferred, sleep } from './promises.js';
export { naturalLogarithm } from './random.js';
export { addWork, finishSteps, isStepFull, listOf, nextStep, sortInSteps } from './steps.js';
