/**
 * Determines the committed log of a stopped cluster from its disks, without writing to them. Instead of implementing
 * the commit rules a second time, it starts the real consensus engines in memory from the disks' contents. If they
 * form a majority, they elect a leader, which then confirms a linearizable read. The log up to the index of that read
 * is committed, and contains every acknowledged write.
 */
import type {
  ConsensusEngine,
  Effects,
  EngineMessage,
  Entry,
  LogIndex,
  NodeId,
  SnapshotMeta,
} from '@synod/core';

/** Maximum number of ticks to wait for a leader. */
const ticksMax = 2_000;

/** The committed log as one node knows it. */
export interface CommittedLog {
  readonly id: NodeId;
  /** The snapshot at the beginning of the log; absent when the log begins with its first entry. */
  readonly snapshot: SnapshotMeta | undefined;
  /** The committed entries after the snapshot. */
  readonly entries: readonly Entry[];
  /** Whether a majority confirmed the log. If so, it contains every write that was ever acknowledged. */
  readonly confirmed: boolean;
}

/**
 * Runs engines in memory until one of them can answer a linearizable read, or the tick limit is reached.
 *
 * @param engines - One newly created engine for each node whose disk is available.
 * @param mayElect - `false` for disks whose votes cannot be trusted, such as wiped or repaired ones.
 * @returns The committed log of the leader, or of the node with the highest applied index when no leader was elected.
 */
export function findCommittedLog<Message extends EngineMessage>(
  engines: readonly ConsensusEngine<Message>[],
  mayElect = true,
): CommittedLog {
  const nodes = engines.map((engine) => new Participant(engine));
  const execute = () => nodes.flatMap((node) => node.execute());
  for (let ticks = 0; mayElect && ticks < ticksMax; ticks++) {
    // `barrier` is the index of the leader's linearizable read. Take the log from a node that has applied that index.
    // Skip nodes that received a snapshot during this run (`isForeign`), because its data is not on their disks.
    const barrier = nodes.find((node) => node.barrier !== undefined)?.barrier ?? Number.POSITIVE_INFINITY;
    const witness = nodes.find((node) => !node.isForeign && node.appliedIndex >= barrier);
    if (witness !== undefined) return witness.committed(true);
    for (const node of nodes) {
      node.engine.step({ type: 'tick' });
      node.askToRead();
      for (let messages = execute(); messages.length > 0; messages = execute())
        for (const message of messages)
          engines.find(({ id }) => id === message.to)?.step({ type: 'receive', message });
    }
  }
  execute();
  const own = nodes.filter((node) => !node.isForeign);
  return own
    .reduce((left, right) => (right.appliedIndex > left.appliedIndex ? right : left))
    .committed(false);
}

/**
 * One engine with a simulated disk that completes writes immediately, and a state machine that only records entries.
 */
class Participant<Message extends EngineMessage> {
  readonly engine: ConsensusEngine<Message>;
  /** Outgoing messages that the current call of `execute` has collected. */
  readonly #sent: Message[] = [];
  #snapshot: SnapshotMeta | undefined;
  #entries: Entry[] = [];
  /** Whether a snapshot was received from another node. The contents of such a snapshot are not on this node's disk. */
  isForeign = false;
  #started = false;
  appliedIndex: LogIndex = 0;
  #isAsking = false;
  /** The read index, once this node's linearizable read is confirmed. No acknowledged write has a higher index. */
  barrier: LogIndex | undefined;

  constructor(engine: ConsensusEngine<Message>) {
    this.engine = engine;
  }

  /** Requests a linearizable read as soon as this node leads. */
  askToRead(): void {
    if (this.#isAsking || this.engine.status().role !== 'leader') return;
    this.#isAsking = true;
    this.engine.step({ type: 'read', context: 1, mode: 'index' });
  }

  committed(confirmed: boolean): CommittedLog {
    return { id: this.engine.id, snapshot: this.#snapshot, entries: this.#entries, confirmed };
  }

  /** Executes all effects of the engine and returns the messages to send. */
  execute(): readonly Message[] {
    for (
      let effects = this.engine.takeEffects();
      effects !== undefined;
      effects = this.engine.takeEffects()
    ) {
      this.#execute(effects);
      this.#started = true;
    }
    return this.#sent.splice(0);
  }

  #execute({ send, save, snapshots, committed, reads, refused }: Effects<Message>): void {
    this.#sent.push(...send);
    if (save !== undefined) this.engine.step({ type: 'saved', receipt: save.receipt });
    for (const work of snapshots) {
      if (work.type === 'install') this.#install(work.meta);
      else {
        this.#sent.push(work.message);
        this.engine.step({ type: 'snapshotSent', peer: work.to, delivered: true });
      }
    }
    for (const entry of committed) {
      this.#entries.push(entry);
      this.#appliedThrough(entry.index);
    }
    for (const { index } of reads) this.barrier = index;
    if (refused.length > 0) this.#isAsking = false;
  }

  #install(meta: SnapshotMeta): void {
    this.#snapshot = meta;
    this.#entries = [];
    this.isForeign ||= this.#started;
    this.#appliedThrough(meta.index);
  }

  #appliedThrough(through: LogIndex): void {
    this.appliedIndex = through;
    this.engine.step({ type: 'applied', through });
  }
}
