/**
 * Messages that hosts exchange about identities and state comparisons. They are separate from the payloads of the
 * groups. Each message starts with a byte for its type.
 */
import {
  type ByteReader,
  ByteWriter,
  DecodeError,
  type Incarnation,
  type LogIndex,
  membersMax,
  type NodeId,
  type Transport,
} from '@synod/core';
import { readNodeId, unreachable } from '@synod/core/toolkit';
import { payloadKinds } from '../group/payload.js';

/** Settings that must be the same on all replicas of a group, by name. */
export type SharedSettings = Readonly<Record<string, string>>;

/** Messages with which replicas compare their states. */
export type StateMessage =
  /** The leader asks all members to compute the digest of their states at an index. */
  | { readonly type: 'compare'; readonly index: LogIndex }
  /** Digest of a member's state at an index, and whether that member counts as diverged. */
  | {
      readonly type: 'digest';
      readonly index: LogIndex;
      readonly digest: string;
      readonly isDiverged?: boolean;
    }
  /** The sender does not answer calls until its state has been compared, so it asks for a comparison now. */
  | { readonly type: 'verify' };

/** A message that helps to correct a wrong record of an incarnation (see admission.ts). */
export type IncarnationMessage =
  /** The sender is admitted, but the node `by` refuses the sender's incarnation. */
  | { readonly type: 'incarnationRefused'; readonly by: NodeId }
  /** The node `id` is admitted, and is connected to the sender with this incarnation. */
  | { readonly type: 'incarnationConfirmed'; readonly id: NodeId; readonly incarnation: Incarnation };

/** The number of durable writes of a node's storage, and the process that has reported it (see write-counts.ts). */
export interface WriteCount {
  readonly process: number;
  readonly writes: number;
}

/** A message from one host to another. */
export type HostMessage =
  | IncarnationMessage
  /** Identity of the node. */
  | {
      readonly type: 'node';
      readonly version: number;
      /** Number that identifies the process, to detect two processes of one node. */
      readonly process: number;
      /** The founding voters of its cluster. */
      readonly founders: readonly NodeId[];
      /** The current voters as far as the node knows, and the index of the entry that contains them. */
      readonly voters: readonly NodeId[];
      readonly index: LogIndex;
      /** The highest count that the receiver has reported to the node. */
      readonly seen?: WriteCount | undefined;
    }
  | ({ readonly type: 'writes' } & WriteCount)
  /** Lists the sender's open groups that have the given settings. */
  | { readonly type: 'groups'; readonly settings: SharedSettings; readonly groups: readonly number[] }
  /** Asks the peer to send its identity and groups again. */
  | { readonly type: 'ask' }
  /**
   * Tells the peer that a second process is running with the peer's node id, on a copy of the peer's data directory.
   */
  | { readonly type: 'copied' }
  /** A state comparison message from a replica. */
  | { readonly type: 'state'; readonly group: number; readonly content: StateMessage };

/** Wire numbers of the message types. Numbers 1 to 5 are reserved. */
const tags = {
  node: 6,
  groups: 7,
  ask: 8,
  state: 9,
  copied: 10,
  incarnationRefused: 11,
  incarnationConfirmed: 12,
  writes: 13,
} as const;

/** Maximum number of settings of one group. */
const settingsMax = 100;

/** Appends a message to a payload. */
export function writeHostMessage(writer: ByteWriter, message: HostMessage): void {
  writer.u8(tags[message.type]);
  switch (message.type) {
    case 'node':
      writer.varint(message.version);
      writer.varint(message.process);
      writeIds(writer, message.founders);
      writeIds(writer, message.voters);
      writer.varint(message.index);
      return writeCount(writer, message.seen ?? { process: 0, writes: 0 });
    case 'writes':
      return writeCount(writer, message);
    case 'groups':
      return writeGroups(writer, message.settings, message.groups);
    case 'ask':
    case 'copied':
      return;
    case 'incarnationRefused':
      return writer.string(message.by);
    case 'incarnationConfirmed':
      writer.string(message.id);
      return writer.string(message.incarnation);
    case 'state':
      writer.varint(message.group);
      return writeStateMessage(writer, message.content);
    default:
      return unreachable(message);
  }
}

function writeStateMessage(writer: ByteWriter, message: StateMessage): void {
  // No comparison has the index 0, and no digest is empty.
  writer.varint(message.type === 'verify' ? 0 : message.index);
  writer.string(message.type === 'digest' ? message.digest : '');
  writer.boolean(message.type === 'digest' && message.isDiverged === true);
}

function writeCount(writer: ByteWriter, { process, writes }: WriteCount): void {
  writer.varint(process);
  writer.varint(writes);
}

function writeIds(writer: ByteWriter, ids: readonly NodeId[]): void {
  writer.varint(ids.length);
  for (const id of ids) writer.string(id);
}

function readIds(reader: ByteReader): readonly NodeId[] {
  const count = reader.count(membersMax, 'nodes');
  return Array.from({ length: count }, () => readNodeId(reader));
}

function writeGroups(writer: ByteWriter, settings: SharedSettings, groups: readonly number[]): void {
  const entries = Object.entries(settings);
  writer.varint(entries.length);
  for (const [name, value] of entries) {
    writer.string(name);
    writer.string(value);
  }
  writer.varint(groups.length);
  let before = 0;
  for (const group of groups) {
    writer.varint(group - before);
    before = group;
  }
}

/**
 * Decodes the messages of a payload.
 *
 * @throws DecodeError when the bytes are not valid messages.
 */
export function readHostMessages(reader: ByteReader): readonly HostMessage[] {
  const messages: HostMessage[] = [];
  while (reader.remaining > 0) messages.push(readHostMessage(reader));
  return messages;
}

function readHostMessage(reader: ByteReader): HostMessage {
  const tag = reader.u8();
  switch (tag) {
    case tags.node:
      return {
        type: 'node',
        version: reader.varint(),
        process: reader.varint(),
        founders: readIds(reader),
        voters: readIds(reader),
        index: reader.varint(),
        seen: { process: reader.varint(), writes: reader.varint() },
      };
    case tags.writes:
      return { type: 'writes', process: reader.varint(), writes: reader.varint() };
    case tags.groups:
      return readGroups(reader);
    case tags.ask:
      return { type: 'ask' };
    case tags.copied:
      return { type: 'copied' };
    case tags.incarnationRefused:
      return { type: 'incarnationRefused', by: readNodeId(reader) };
    case tags.incarnationConfirmed:
      return { type: 'incarnationConfirmed', id: readNodeId(reader), incarnation: reader.string() };
    case tags.state:
      return { type: 'state', group: reader.varint(), content: readStateMessage(reader) };
    default:
      throw new DecodeError(`${tag} is not a known host message type`);
  }
}

function readStateMessage(reader: ByteReader): StateMessage {
  const index = reader.varint();
  const digest = reader.string();
  const isDiverged = reader.boolean();
  if (index === 0) return { type: 'verify' };
  return digest === '' ? { type: 'compare', index } : { type: 'digest', index, digest, isDiverged };
}

function readGroups(reader: ByteReader): HostMessage {
  const settings = new Map<string, string>();
  for (let left = reader.count(settingsMax, 'settings'); left > 0; left--)
    settings.set(reader.string(), reader.string());
  const count = reader.count(reader.remaining, 'groups');
  const groups: number[] = [];
  let group = 0;
  for (let position = 0; position < count; position++) {
    group += reader.varint();
    groups.push(group);
  }
  return { type: 'groups', settings: Object.fromEntries(settings), groups };
}

/** Sends messages to other hosts. */
export class HostOutbox {
  readonly #transport: Transport;
  readonly #writer = new ByteWriter(1024);

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Sends messages in as few payloads as possible. Those that the transport does not accept are lost. */
  send(to: NodeId, ...messages: readonly HostMessage[]): void {
    const writer = this.#writer;
    writer.clear();
    writer.u8(payloadKinds.host);
    for (const message of messages) {
      const start = writer.length;
      writeHostMessage(writer, message);
      if (writer.length <= this.#transport.payloadBytesMax || start === 1) continue;
      this.#transport.send(to, writer.view().subarray(0, start));
      writer.truncate(1);
      writeHostMessage(writer, message);
    }
    this.#transport.send(to, writer.view());
  }
}
