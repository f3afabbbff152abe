/** Lets a closed group be opened again on the same host, although a storage recovers each group only once. */
import {
  DurableState,
  type DurableWrite,
  type NodeStorage,
  type RecoveredState,
  type SnapshotMeta,
  type SnapshotReader,
  type SnapshotWriter,
} from '@synod/core';

/**
 * A group's storage that can be recovered again whenever no save is pending. It shares its entries with the engine, so
 * it needs little memory while the group is open. It keeps them until the host closes.
 */
export class ReopenableStorage {
  readonly #storage: NodeStorage;
  readonly #state: DurableState;
  /** The result of the first recovery, whose entries the first engine shares. */
  #first: RecoveredState | undefined;

  constructor(storage: NodeStorage) {
    this.#storage = storage;
    this.#first = storage.recover();
    this.#state = new DurableState(this.#first);
  }

  recover(): RecoveredState {
    const recovered = this.#first ?? this.#state.recover();
    this.#first = undefined;
    return recovered;
  }

  /** A rejected save stops the host, so the state may include the write before it is durable. */
  save(write: DurableWrite): Promise<void> {
    this.#state.apply(write);
    return this.#storage.save(write);
  }

  async beginSnapshot(meta: SnapshotMeta): Promise<SnapshotWriter> {
    const writer = await this.#storage.beginSnapshot(meta);
    return {
      write: (chunk) => writer.write(chunk),
      abort: () => writer.abort(),
      commit: async () => {
        await writer.commit();
        if (meta.index >= (this.#state.snapshot?.index ?? 0)) this.#state.snapshot = meta;
      },
    };
  }

  openSnapshot(): Promise<SnapshotReader | undefined> {
    return this.#storage.openSnapshot();
  }
}
