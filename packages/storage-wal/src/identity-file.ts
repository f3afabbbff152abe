/**
 * The file `identity`: it contains the incarnation (random id) of the storage, whether the node was admitted to vote,
 * the incarnations of its peers, and the identity of the node. It is always replaced atomically, so a crash cannot
 * leave it incomplete. Format: one sealed header:
 *
 * ```text
 * bytes    content
 *    14    "synod-identity"
 *     1    format version, 2
 *    16    own incarnation
 *     1    admitted, 0 or 1
 * varint   number of peers, then for each, in the order of names: name (string), incarnation (16 bytes)
 *     1    whether the node's identity follows, 0 or 1; if so: node (string), number of founders (varint), founders
 *          (strings), name of the cluster (string, empty without one)
 * ```
 *
 * Version 1 ends after the peers.
 */
import {
  type ByteReader,
  type ByteWriter,
  DecodeError,
  type Incarnation,
  membersMax,
  type NodeId,
  type NodeIdentity,
  readNodeId,
} from '@synod/core';
import {
  type FileFormat,
  openHeaderFile,
  readIncarnation,
  sealHeader,
  writeIncarnation,
} from './sealed-header.js';

/** Path of the file. */
export const identityPath = 'identity';

const format: FileFormat = { kind: 'synod-identity', version: 2, oldestVersion: 1 };
const peersMax = 65_536;

/** Content of the identity file. */
export interface Identity {
  /** Incarnation of the storage. */
  readonly own: Incarnation;
  /** Whether this node was admitted to vote. */
  readonly admitted: boolean;
  /** Identity of the node, set when the node is admitted. */
  readonly node: NodeIdentity | undefined;
  /** Recorded incarnations of its peers. */
  readonly peers: ReadonlyMap<NodeId, Incarnation>;
}

/**
 * Encodes the content of the file.
 *
 * @param identity - The content.
 */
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
  writer.string(node.clusterId ?? '');
}

function readNode(reader: ByteReader): NodeIdentity | undefined {
  if (!reader.boolean()) return undefined;
  const id = readNodeId(reader);
  const count = reader.count(membersMax, 'founders');
  const founders = Array.from({ length: count }, () => readNodeId(reader));
  const clusterId = reader.string();
  return { id, founders, ...(clusterId === '' ? {} : { clusterId }) };
}

function readIdentity(reader: ByteReader, version: number): Identity {
  const own = readIncarnation(reader);
  const admitted = reader.boolean();
  const peers = new Map<NodeId, Incarnation>();
  const count = reader.count(peersMax, 'peers');
  for (let position = 0; position < count; position++) {
    const peer = readNodeId(reader);
    if (peers.has(peer)) throw new DecodeError(`peer ${peer} is listed twice`);
    peers.set(peer, readIncarnation(reader));
  }
  return { own, admitted, peers, node: version === 1 ? undefined : readNode(reader) };
}
