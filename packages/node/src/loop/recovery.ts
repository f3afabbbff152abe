/** Reads the storage of a node, checks it against the options, and creates the engine. Nothing is written or sent. */
import {
  type ConsensusEngine,
  createMembership,
  type EngineMessage,
  type LogIdentity,
  type Membership,
  type MessageCodec,
  type NodeId,
  type NodeIdentity,
  type SnapshotMeta,
} from '@synod/core';
import { CheckedStateMachine } from '@synod/core/toolkit';
import type { PeerCalls } from '../calls/peer-calls.js';
import { recordedLoss } from '../identity/incarnations.js';
import { type SharedSettings, sharedSettings, sharedSizes } from '../identity/shared-settings.js';
import {
  checkEngine,
  checkMachineSettings,
  checkPeers,
  identityToRecord,
  logIdentityOf,
  nodeIdentityOf,
  ticksToWait,
} from '../identity/stored-identity.js';
import { idleTicksOf, type NodeOptions, type TimedSettings } from '../node-options.js';
import type { EngineChoice } from '../settings/engines.js';
import { checkRecoveredEntries, engineLimits, type Limits, resolveLimits } from '../settings/limits.js';
import type { SnapshotInterval } from '../snapshots/snapshot-taker.js';
import { digestOf } from '../state/state-check.js';

/** What the loop of a node starts from. It holds no entries, so that the engine alone decides when they are freed. */
export interface RecoveredNode<Result> {
  readonly id: NodeId;
  readonly identity: NodeIdentity;
  readonly foundingMembership: Membership;
  readonly engine: ConsensusEngine<EngineMessage>;
  readonly codec: MessageCodec<EngineMessage>;
  readonly machine: CheckedStateMachine<Result>;
  /** Returns the digest of the state; `undefined` if the state machine has none. */
  readonly digest: (() => string | undefined) | undefined;
  /** The stored snapshot. */
  readonly snapshot: SnapshotMeta | undefined;
  readonly snapshotInterval: SnapshotInterval;
  readonly tickMs: number;
  /** Number of ticks that an idle node runs together, to wake its process less often. */
  readonly idleTicks: number;
  readonly electionMs: number;
  readonly limits: Limits;
  readonly sharedSettings: SharedSettings;
  /** Identity that the first save must add to the storage. */
  readonly identityToRecord: LogIdentity | undefined;
  /** Number of ticks to wait before the engine starts. */
  readonly leaseTicks: number;
}

/**
 * Recovers a node.
 *
 * @throws IdentityMismatchError or PeersMismatchError when the storage does not match the options; DataLostError or
 * IncarnationLostError when an earlier run has found that it lacks acknowledged data; and
 * InvalidArgumentError when the limits do not fit together.
 */
export function recoverNode<Result>(
  options: NodeOptions<Result>,
  settings: TimedSettings,
  founders: readonly NodeId[],
  peers: PeerCalls,
  choice: EngineChoice<EngineMessage>,
): RecoveredNode<Result> {
  const { id, platform, tuning } = options;
  const { storage, transport } = platform;
  const { engine: kind, timing, retainedEntries, snapshotEntries } = settings;
  const { tickMs, electionTicks, heartbeatTicks } = timing;
  const identity = nodeIdentityOf(id, founders, platform);
  const membership = createMembership(identity.founders);
  const marks = new Map(storage.incarnations.marks);
  const loss = recordedLoss(id, marks);
  if (loss !== undefined) throw loss;
  const external = {
    payloadBytesMax: Math.min(transport.payloadBytesMax, Number.MAX_SAFE_INTEGER),
    writeBytesMax: storage.writeBytesMax ?? Number.MAX_SAFE_INTEGER,
  };
  const limits = resolveLimits(options.limits ?? {}, external);
  const machine = new CheckedStateMachine(options.machine);
  const recovered = storage.recover();
  const start = {
    id,
    membership,
    recovered,
    seed: storage.incarnations.own,
    limits: engineLimits(limits, external),
    savesInFlightMax: limits.savesInFlightMax,
  };
  checkEngine(recovered.identity, kind);
  const sizes = sharedSizes(start.limits, limits, checkRecoveredEntries(start.limits, recovered, membership));
  const created =
    tuning?.createEngine?.(start) ??
    choice.create({ ...start, electionTicks, heartbeatTicks, retainedEntries });
  // A node that joined later may list any nodes that it knows. A damaged log may lack the current members.
  if (options.founders !== undefined && founders.includes(id) && recovered.damage === undefined)
    checkPeers(options.founders, founders, created.status().membership);
  const watched = options.platform.watchEngine?.(created, choice.codec) ?? created;
  const engine = options.wrapEngine?.(watched, choice, start, { timing, peers }) ?? watched;
  const logIdentity = logIdentityOf(engine.status(), tickMs, options.machine);
  checkMachineSettings(recovered, logIdentity);
  return {
    id,
    identity,
    foundingMembership: membership,
    engine,
    codec: tuning?.codec ?? choice.codec,
    machine,
    digest: digestOf(options.machine),
    snapshot: recovered.snapshot,
    snapshotInterval: { entries: snapshotEntries, bytes: settings.snapshotBytes },
    tickMs,
    // A leader's lease needs every tick at its time.
    idleTicks: tuning === undefined && logIdentity.promisedMs === 0 ? idleTicksOf(timing) : 1,
    electionMs: tickMs * electionTicks,
    limits,
    sharedSettings: sharedSettings(engine.status(), tickMs, options.machine, sizes),
    identityToRecord: identityToRecord(recovered.identity, logIdentity),
    leaseTicks: ticksToWait(recovered.identity, logIdentity, tickMs),
  };
}
