/** Takes, sends and receives the snapshots of a node. */
import type {
  EngineInput,
  EngineMessage,
  LogPosition,
  Membership,
  NodeId,
  SnapshotMeta,
  SnapshotOffer,
} from '@synod/core';
import type { NodeEnvironment } from './node-environment.js';
import type { NodeStore } from './node-store.js';
import type { SimulatedDisk, StoredSnapshot } from './simulated-disk.js';
import { check } from './violation.js';

/** The node that owns the snapshots. */
interface SnapshotOwner<Message extends EngineMessage> {
  readonly id: NodeId;
  readonly store: NodeStore;
  readonly disk: SimulatedDisk;
  /** Number of times that the process was started. */
  readonly starts: number;
  readonly isRunning: boolean;
  /** Position of the last applied entry. */
  readonly machinePosition: LogPosition;
  /** Serializes the state machine. */
  stateBytes(): Uint8Array;
  /** The membership at the last applied index. */
  appliedMembership(): Membership;
  step(input: EngineInput<Message>): void;
}

/** Takes, sends and stores snapshots for one node. */
export class NodeSnapshots<Message extends EngineMessage> {
  readonly #node: SnapshotOwner<Message>;
  readonly #environment: NodeEnvironment<Message>;
  readonly #withSnapshot: (message: Message, meta: SnapshotMeta) => Message;
  /** Value of the node's `starts` when it began the snapshot that is in progress. */
  #takingSince: number | undefined;

  /** @param withSnapshot - Returns a copy of an offer that describes a different snapshot. */
  constructor(
    node: SnapshotOwner<Message>,
    environment: NodeEnvironment<Message>,
    withSnapshot: (message: Message, meta: SnapshotMeta) => Message,
  ) {
    this.#node = node;
    this.#environment = environment;
    this.#withSnapshot = withSnapshot;
  }

  /** Takes a snapshot now, as requested by an operator or by the snapshot policy. */
  take(): void {
    const node = this.#node;
    const { starts } = node;
    const position = node.machinePosition;
    const isNewer = position.index > (node.disk.snapshot?.meta.index ?? 0);
    if (!node.isRunning || this.#takingSince === starts || !isNewer) return;
    const membership = node.appliedMembership();
    this.#environment.ledger.memberships.snapshotTaken(node.id, position.index, membership);
    const meta: SnapshotMeta = { ...position, membership };
    this.#takingSince = starts;
    node.store.storeSnapshot({ meta, bytes: node.stateBytes() }, (outcome) => {
      if (node.starts !== starts) return;
      this.#takingSince = undefined;
      if (outcome !== 'stored') return;
      this.#environment.coverage.reach('snapshot taken');
      node.step({ type: 'snapshotSaved', meta });
    });
  }

  /** Stores a snapshot from a peer, and then passes the accompanying message to the engine. */
  receive(snapshot: StoredSnapshot, message: Message, done: (stored: boolean) => void): void {
    const node = this.#node;
    node.store.storeSnapshot(snapshot, (outcome) => {
      if (outcome === 'failed' || !node.isRunning) return done(false);
      node.step({ type: 'receive', message });
      done(true);
    });
  }

  /** Sends the newest snapshot to a peer. That snapshot can be newer than the one that the engine requested. */
  offer({ to, meta, message }: SnapshotOffer<Message>): void {
    const node = this.#node;
    node.store.readSnapshot((stored) => {
      if (stored === undefined) return this.#reportFailure(to);
      check(
        stored.meta.index >= meta.index,
        'engine',
        () => `${node.id} offers a snapshot at index ${meta.index} that it does not have`,
      );
      const offer = stored.meta.index === meta.index ? message : this.#withSnapshot(message, stored.meta);
      this.#environment.transferSnapshot(node.id, to, stored, offer);
    });
  }

  #reportFailure(peer: NodeId): void {
    this.#node.step({ type: 'snapshotSent', peer, delivered: false });
  }
}
