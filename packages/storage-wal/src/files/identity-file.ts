/**
 * The file `identity`: it contains the incarnation (random id) of the storage, whether the node was admitted to vote,
 * the incarnations of its peers, and the identity of the node. It is always replaced atomically, so a crash cannot
 * leave it incomplete. The file consists of one sealed (checksummed) header:
 *
 * ```text
 * bytes    content
 *    14    "synod-identity"
 *     1    format version, 3
 *    16    own incarnation
 *     1    admitted, 0 or 1
 * varint   number of peers, then for each, in the order of names: name (string), incarnation (16 bytes)
 *     1    whether the node's identity follows, 0 or 1; if so: node (string), number of founders (varint), founders
 *          (strings), name of the cluster (string, empty without one), epoch (string, absent without one)
 * ```
 */
import {
  type ByteReader,
  type ByteWriter,
  DecodeError,
  type FileSystem,
  type Incarnation,
  type IncarnationRegister,
  InvalidArgumentError,
  membersMax,
  type NodeId,
  type NodeIdentity,
  StorageFullError,
} from '@synod/core';
import { parseIncarnation, parseNodeId, readNodeId } from '@synod/core/toolkit';
import { isOutOfSpace, StorageClosedError, StorageFailedError } from '../errors.js';
import type { InspectedIdentity as Identity } from '../inspect/inspection.js';
import { replaceFile } from './file-operations.js';
import { isNodeMark, writeMark } from './marks.js';
import {
  type FileFormat,
  openHeaderFile,
  readIncarnation,
  sealHeader,
  writeIncarnation,
} from './sealed-header.js';

/** Path of the file. */
export const identityPath = 'identity';

const format: FileFormat = { kind: 'synod-identity', version: 3 };
const peersMax = 65_536;

/** Encodes the content of the file. */
export function encodeIdentity(identity: Identity): Uint8Array {
  return sealHeader(format, (writer) => {
    writeIncarnation(writer, identity.own);
    writer.boolean(identity.admitted);
    const peers = [...identity.peers].sort(([left], [right]) => (left < right ? -1 : 1));
    writer.varint(peers.length);
    for (const [peer, incarnation] of peers) {
      writer.string(peer);
      writeIncarnation(writer, incarnation);
    }
    writeNode(writer, identity.node);
  });
}

/**
 * Decodes the content of the file.
 *
 * @param bytes - The whole file.
 * @throws {@link StorageCorruptError} when the file is damaged, {@link StorageVersionError} when its format version is
 * unknown.
 */
export function decodeIdentity(bytes: Uint8Array): Identity {
  return openHeaderFile(bytes, format, identityPath, readIdentity);
}

function writeNode(writer: ByteWriter, node: NodeIdentity | undefined): void {
  writer.boolean(node !== undefined);
  if (node === undefined) return;
  writer.string(node.id);
  writer.varint(node.founders.length);
  for (const founder of node.founders) writer.string(founder);
  writer.string(node.cluster ?? '');
  if (node.epoch !== undefined) writer.string(node.epoch);
}

function readNode(reader: ByteReader): NodeIdentity | undefined {
  if (!reader.boolean()) return undefined;
  const id = readNodeId(reader);
  const count = reader.count(membersMax, 'founders');
  const founders = Array.from({ length: count }, () => readNodeId(reader));
  const cluster = reader.string();
  const epoch = reader.remaining === 0 ? {} : { epoch: reader.string() };
  return { id, founders, ...(cluster === '' ? {} : { cluster }), ...epoch };
}

function readIdentity(reader: ByteReader): Identity {
  const own = readIncarnation(reader);
  const admitted = reader.boolean();
  const peers = new Map<NodeId, Incarnation>();
  const count = reader.count(peersMax, 'peers');
  for (let position = 0; position < count; position++) {
    const peer = readNodeId(reader);
    if (peers.has(peer)) throw new DecodeError(`peer ${peer} is listed twice`);
    peers.set(peer, readIncarnation(reader));
  }
  return { own, admitted, peers, node: readNode(reader) };
}

interface OwningStorage {
  readonly failure: Error | undefined;
  fail(error: Error): void;
  releaseReserve(bytes: number): Promise<boolean>;
}

/** Stores the incarnations of this node and its peers in the file `identity`. Each change replaces the whole file. */
export class IncarnationFile implements IncarnationRegister {
  readonly #fileSystem: FileSystem;
  readonly #storage: OwningStorage;
  readonly #marks: Map<string, string>;
  #identity: Identity;
  /** Settles when all changes so far are done. Changes run one after another, because each replaces the whole file. */
  #changes: Promise<void> = Promise.resolve();
  #closed = false;

  /**
   * @param identity - Current content of the file.
   * @param marks - Text of each mark, by name. A mark is a small file that records a fact such as a diverged state.
   * @param storage - The storage that owns this file. Changes are refused once the storage has failed. Conversely, the
   * storage fails if this file cannot be written.
   */
  constructor(
    fileSystem: FileSystem,
    identity: Identity,
    marks: Map<string, string>,
    storage: OwningStorage,
  ) {
    this.#marks = marks;
    this.#fileSystem = fileSystem;
    this.#identity = identity;
    this.#storage = storage;
  }

  get own(): Incarnation {
    return this.#identity.own;
  }

  get admitted(): boolean {
    return this.#identity.admitted;
  }

  get identity(): NodeIdentity | undefined {
    return this.#identity.node;
  }

  known(peer: NodeId): Incarnation | undefined {
    return this.#identity.peers.get(peer);
  }

  async record(peer: NodeId, incarnation: Incarnation, replaces?: Incarnation): Promise<void> {
    parseNodeId(peer, 'peer');
    parseIncarnation(incarnation);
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

  async admit(node: NodeIdentity): Promise<void> {
    parseNodeId(node.id, 'id');
    for (const founder of node.founders) parseNodeId(founder, 'founder');
    await this.#change((identity) => ({ ...identity, admitted: true, node }));
  }

  get marks(): ReadonlyMap<string, string> {
    return this.#marks;
  }

  async mark(name: string, text: string | undefined): Promise<void> {
    const removesStored = text === undefined && this.#marks.has(name);
    if (!isNodeMark(name) && !removesStored) {
      throw new InvalidArgumentError(
        `the name of the mark is ${JSON.stringify(name)}: it must be 1 to 64 lower-case letters, digits or hyphens, and begin with "synod-"`,
      );
    }
    await this.#inOrder(async () => {
      await this.#write(text?.length ?? 0, () => writeMark(this.#fileSystem, name, text));
      if (text === undefined) this.#marks.delete(name);
      else this.#marks.set(name, text);
    });
  }

  /** Refuses new changes and waits for the pending ones. */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#changes;
  }

  #change(alter: (identity: Identity) => Identity): Promise<void> {
    return this.#inOrder(async () => {
      const next = alter(this.#identity);
      if (next === this.#identity) return;
      const contents = encodeIdentity(next);
      await this.#write(contents.length, () => replaceFile(this.#fileSystem, identityPath, contents));
      this.#identity = next;
    });
  }

  #inOrder(change: () => Promise<void>): Promise<void> {
    if (this.#closed) return Promise.reject(new StorageClosedError('a change to the incarnation register'));
    const changed = this.#changes.then(() => {
      if (this.#storage.failure !== undefined) throw this.#storage.failure;
      return change();
    });
    this.#changes = changed.catch(() => undefined);
    return changed;
  }

  async #write(bytes: number, replace: () => Promise<void>): Promise<void> {
    try {
      await replace().catch(async (error: unknown) => {
        // On a full disk, release reserved space and retry once. The retry deletes the incomplete temporary file.
        if (!isOutOfSpace(error) || !(await this.#storage.releaseReserve(bytes))) throw error;
        await replace();
      });
    } catch (error) {
      // A full disk is not fatal: the incomplete file is discarded, and the change was never acknowledged.
      if (isOutOfSpace(error)) throw new StorageFullError('the incarnation register', error);
      const failure = new StorageFailedError('writing the incarnation register', error);
      this.#storage.fail(failure);
      throw failure;
    }
  }
}
