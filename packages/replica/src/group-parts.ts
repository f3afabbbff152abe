/** Components of a group's replica. */
import type {
  CheckedStateMachine,
  Clock,
  ConsensusEngine,
  Defer,
  EngineMessage,
  GroupId,
  GroupIdentity,
  GroupStorage,
  LogPosition,
  Membership,
  MessageCodec,
  NodeId,
  StorageSpace,
  Transport,
} from '@synod/core';
import type { ReplicaFailedError } from './errors.js';
import type { EventStream } from './event-stream.js';
import type { StateMessage } from './host-payload.js';
import type { ReplicaSettings } from './limits.js';
import type { PayloadWriters } from './peer-outbox.js';
import type { SendRate } from './send-rate.js';
import type { SnapshotStore } from './snapshot-store.js';

/** Components that a {@link GroupReplica} needs. */
export interface GroupParts<Message extends EngineMessage, Result> {
  readonly id: NodeId;
  readonly group: GroupId;
  readonly engine: ConsensusEngine<Message>;
  readonly codec: MessageCodec<Message>;
  readonly stateMachine: CheckedStateMachine<Result>;
  /** Returns the digest of the state; `undefined` if the state machine has none. */
  readonly digest: (() => string | undefined) | undefined;
  readonly membership: Membership;
  readonly snapshots: SnapshotStore;
  readonly storage: GroupStorage;
  /** Identity that the first save adds to the storage. */
  readonly identityToRecord: GroupIdentity | undefined;
  /** State of the disk space; `undefined` if the storage does not report it. */
  readonly space: StorageSpace | undefined;
  readonly transport: Transport;
  readonly settings: ReplicaSettings;
  /** Commands that are not passed to the state machine. */
  readonly skips: readonly LogPosition[];
  readonly snapshotEveryEntries: number;
  readonly snapshotEveryBytes: number;
  readonly clock: Clock;
  readonly writers: PayloadWriters;
  readonly rate: SendRate;
  readonly defer: Defer;
  readonly tickMs: number;
  /**
   * Number of ticks that the replica must wait before it takes part, because the node may have granted a longer lease
   * before it restarted.
   */
  readonly ticksToWait: number;
  readonly events: EventStream;
  /** Explains why the node does not take part yet. */
  readonly admissionGap: () => string;
  /** Called when the replica has stopped because of an error. A `storage` error affects the whole node. */
  readonly stopped: (what: 'storage' | 'replica', error: ReplicaFailedError) => void;
  /** Sends a state comparison message to the replica on another node. */
  readonly sendState: (to: NodeId, message: StateMessage) => void;
  /** Called when the replica stops taking part. */
  readonly ended: () => void;
  /** Called when the replica is closed. */
  readonly closed: () => void;
}
