/** The incarnation register on disk: one small file that is completely replaced at each change. */
import {
  type FileSystem,
  type Incarnation,
  type IncarnationRegister,
  InvalidArgumentError,
  isIncarnation,
  type NodeId,
  type NodeIdentity,
  parseNodeId,
  StorageFullError,
} from '@synod/core';
import { isOutOfSpace, StorageClosedError, StorageFailedError } from './errors.js';
import { encodeIdentity, type Identity, identityPath } from './identity-file.js';
import { replaceFile } from './replace-file.js';

interface OwningStorage {
  readonly failure: Error | undefined;
  fail(error: Error): void;
  releaseReserve(bytes: number): Promise<boolean>;
}

/** Durable record of the incarnations of this node and its peers. */
export class IncarnationFile implements IncarnationRegister {
  readonly #fileSystem: FileSystem;
  readonly #storage: OwningStorage;
  #identity: Identity;
  /** Settles when all changes so far are done. Changes run one after another, because each replaces the whole file. */
  #changes: Promise<void> = Promise.resolve();
  #closed = false;

  /**
   * @param fileSystem - File system of the storage.
   * @param identity - Current content of the file.
   * @param storage - The storage that owns this file. Changes are refused once the storage has failed. Conversely, the
   * storage fails if this file cannot be written.
   */
  constructor(fileSystem: FileSystem, identity: Identity, storage: OwningStorage) {
    this.#fileSystem = fileSystem;
    this.#identity = identity;
    this.#storage = storage;
  }

  /** See {@link IncarnationRegister.own}. */
  get own(): Incarnation {
    return this.#identity.own;
  }

  /** See {@link IncarnationRegister.admitted}. */
  get admitted(): boolean {
    return this.#identity.admitted;
  }

  /** See {@link IncarnationRegister.identity}. */
  get identity(): NodeIdentity | undefined {
    return this.#identity.node;
  }

  /** See {@link IncarnationRegister.known}. */
  known(peer: NodeId): Incarnation | undefined {
    return this.#identity.peers.get(peer);
  }

  /** See {@link IncarnationRegister.record}. */
  async record(peer: NodeId, incarnation: Incarnation, replaces?: Incarnation): Promise<void> {
    parseNodeId(peer, 'peer');
    if (!isIncarnation(incarnation)) {
      throw new InvalidArgumentError(
        `incarnation ${JSON.stringify(incarnation)} is not 32 lower-case hexadecimal digits`,
      );
    }
    await this.#change((identity) => {
      const known = identity.peers.get(peer);
      if (known === incarnation) return identity;
      if (known !== undefined && known !== replaces) {
        throw new InvalidArgumentError(
          `peer ${peer} already has incarnation ${known}: it cannot change to ${incarnation}`,
        );
      }
      return { ...identity, peers: new Map([...identity.peers, [peer, incarnation]]) };
    });
  }

  /** See {@link IncarnationRegister.admit}. */
  async admit(node: NodeIdentity): Promise<void> {
    parseNodeId(node.id, 'id');
    for (const founder of node.founders) parseNodeId(founder, 'founder');
    await this.#change((identity) => ({ ...identity, admitted: true, node }));
  }

  /** Refuses new changes and waits for the pending ones. */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#changes;
  }

  #change(alter: (identity: Identity) => Identity): Promise<void> {
    if (this.#closed) return Promise.reject(new StorageClosedError('a change to the incarnation register'));
    const change = this.#changes.then(() => this.#write(alter));
    this.#changes = change.catch(() => undefined);
    return change;
  }

  async #write(alter: (identity: Identity) => Identity): Promise<void> {
    if (this.#storage.failure !== undefined) throw this.#storage.failure;
    const next = alter(this.#identity);
    if (next === this.#identity) return;
    try {
      await this.#replace(encodeIdentity(next));
    } catch (error) {
      // A full disk is not fatal: the incomplete file is discarded, and the change was never acknowledged.
      if (isOutOfSpace(error)) throw new StorageFullError('the incarnation register', error);
      const failure = new StorageFailedError('writing the incarnation register', error);
      this.#storage.fail(failure);
      throw failure;
    }
    this.#identity = next;
  }

  async #replace(contents: Uint8Array): Promise<void> {
    try {
      await replaceFile(this.#fileSystem, identityPath, contents);
    } catch (error) {
      // The incomplete temporary file is deleted and written again, so its content does not matter.
      if (!isOutOfSpace(error) || !(await this.#storage.releaseReserve(contents.length))) throw error;
      await replaceFile(this.#fileSystem, identityPath, contents);
    }
  }
}
