/**
 * Shared types and contracts of Synod: the interfaces of engines, storage, transports and state machines, and the ids,
 * entries, events, errors, random numbers and binary codecs that they use. No dependencies: runs in every
 * JavaScript runtime.
 *
 * @example Write and read untrusted bytes.
 * ```ts
 * import { ByteReader, ByteWriter } from '@synod/core';
 *
 * const writer = new ByteWriter();
 * writer.varint(300);
 * writer.string('leader');
 * const reader = new ByteReader(writer.take());
 * reader.varint(); // 300
 * reader.string(); // 'leader'
 * reader.end(); // throws DecodeError if any bytes are left
 * ```
 *
 * @mergeModuleWith <project>
 * @packageDocumentation
 */

export {
  isBytes,
  parseArray,
  parseBytes,
  parseChoice,
  parseFunction,
  parseFunctions,
  parseKnown,
  parseNumber,
  parseObject,
} from './arguments.js';
export { BytePool } from './byte-pool.js';
export { ByteReader, ByteWriter, compareBytes } from './bytes.js';
export { type CallbackFailure, CallbackGuard, describeAsyncValue } from './callback-guard.js';
export {
  CheckedStateMachine,
  StateMachineError,
  type StateMachineErrorInit,
  type StateMachineMethod,
} from './checked-state-machine.js';
export { type Clock, type Defer, timerDelayMs, timerDelayMsMax } from './clock.js';
export { describeContent, describeThrown, describeValue } from './describe-value.js';
export type {
  DurableWrite,
  GroupIdentity,
  GroupStorage,
  IncarnationRegister,
  NodeIdentity,
  NodeStorage,
  RecoveredState,
  SaveReceipt,
  SnapshotMeta,
  SnapshotReader,
  SnapshotWriter,
  StorageSpace,
} from './durable.js';
export {
  EffectExecutor,
  type EffectHandlers,
  type PendingSave,
} from './effect-executor.js';
export type {
  ConsensusEngine,
  Effects,
  EngineInput,
  EngineMessage,
  EngineStart,
  EngineTiming,
  MembershipChange,
  MessageCodec,
  ProposedCommand,
  ReadContext,
  ReadMode,
  ReadReady,
  Refusal,
  RefusalCode,
  SnapshotOffer,
  SnapshotWork,
} from './engine.js';
export { type EngineLimits, type EngineSizes, entryDataBytesMax, resolveSizes } from './engine-limits.js';
export { type Entry, type EntryKind, entryBytes, entryKinds, type ProposalId } from './entry.js';
export {
  DecodeError,
  type Effect,
  InvalidArgumentError,
  InvariantViolation,
  invariant,
  isSynodError,
  StorageFullError,
  SynodError,
  type SynodErrorInit,
  unreachable,
} from './errors.js';
export type { EngineEvent, EngineEventType, Role } from './events.js';
export type { FileHandle, FileSystem } from './file-system.js';
export { type Fingerprint, FingerprintBuilder, type FingerprintView } from './fingerprint.js';
export {
  type EngineKind,
  type GroupId,
  groupIdMax,
  type Incarnation,
  isIncarnation,
  isNodeId,
  type LogIndex,
  type LogPosition,
  logStart,
  type NodeId,
  nodeIdCharactersMax,
  parseInteger,
  parseNodeId,
  type Term,
} from './ids.js';
export {
  checkMembership,
  createMembership,
  type Member,
  type Membership,
  memberAddressLengthMax,
  membersMax,
  nextMembership,
  nextOrdinal,
  readMembership,
  readNodeId,
  sameMembership,
  votersOf,
  writeMembership,
} from './membership.js';
export { MonotonicClock } from './monotonic-clock.js';
export { naturalLogarithm } from './portable-logarithm.js';
export { MajorityQuorum, majority, type VoteResult } from './quorum.js';
export { Random } from './random.js';
export type { StateMachine, StateMachineRestore } from './state-machine.js';
export type { EngineStatus, LeaseTerms, PeerProgress } from './status.js';
export type {
  HelloRefusal,
  HelloRefusalCode,
  Lane,
  PeerAddress,
  PeerHello,
  Transport,
  TransportHandler,
} from './transport.js';
export { guardHandler } from './transport-callbacks.js';
export { checkLane, checkPayload } from './transport-payload.js';
export { decodeUtf8, encodeUtf8 } from './utf8.js';
export { wrapEngine } from './wrap-engine.js';
