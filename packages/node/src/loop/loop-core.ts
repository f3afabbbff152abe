/** What the loop of a node offers to all of its parts. A part that also calls other parts names them in its own file. */
import type {
  Clock,
  ConsensusEngine,
  EngineInput,
  EngineMessage,
  LogIndex,
  Membership,
  MessageCodec,
  NodeId,
  NodeStorage,
  SnapshotMeta,
  Transport,
} from '@synod/core';
import type { StateDivergedError } from '../contracts/errors.js';
import type { EventStream } from '../contracts/events.js';
import type { Platform } from '../contracts/platform.js';
import type { Limits } from '../settings/limits.js';

/** Implemented by `NodeLoop`. */
export interface LoopCore {
  readonly id: NodeId;
  readonly platform: Platform;
  readonly storage: NodeStorage;
  readonly transport: Transport;
  readonly clock: Clock;
  readonly tickMs: number;
  readonly limits: Limits;
  readonly engine: ConsensusEngine<EngineMessage>;
  readonly codec: MessageCodec<EngineMessage>;
  readonly events: EventStream;
  /** Returns the digest of the state; `undefined` if the state machine has none. */
  readonly digest: (() => string | undefined) | undefined;
  /** Whether the engine gets inputs: the node was admitted and has not ended. */
  readonly isRunning: boolean;
  readonly hasEnded: boolean;
  readonly leader: NodeId | undefined;
  /** The newest members in the log, and the index of their entry. */
  readonly members: { readonly membership: Membership; readonly index: LogIndex };
  readonly applier: ApplyProgress;
  readonly divergence: { readonly error: StateDivergedError | undefined };
  step(input: EngineInput<EngineMessage>): void;
  schedule(): void;
  reportUnreachable(peer: NodeId): void;
  startIfAllowed(): void;
  fail(cause: unknown): void;
  failWith(cause: unknown): void;
}

/** How far the state machine has got; see `state/applier.ts`. */
export interface ApplyProgress {
  readonly index: LogIndex;
  readonly state: SnapshotMeta;
  readonly total: { readonly entries: number; readonly bytes: number };
  readonly isReadable: boolean;
  readonly longCommand: Promise<void> | undefined;
}
