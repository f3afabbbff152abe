/**
 * Encodes and decodes SWIM messages. A message consists of the format version, the type number, the sender, the fields
 * of the type, and the updates. Everything is validated: received bytes give either a message within all limits or a
 * DecodeError.
 */
import {
  ByteReader,
  ByteWriter,
  DecodeError,
  decodeUtf8,
  type NodeId,
  nodeIdCharactersMax,
  readNodeId,
  unreachable,
} from '@synod/core';
import {
  addressCharactersMax,
  incarnationMax,
  isMemberAddress,
  type MemberState,
  type MemberUpdate,
  type SwimMessage,
} from './messages.js';

/** Version of the format; the first byte of each message. */
const formatVersion = 1;

/** Numbers of the message types on the wire. Never reused. */
const typeNumbers = {
  ping: 1,
  ack: 2,
  nack: 3,
  pingRequest: 4,
  sync: 5,
  gossip: 6,
} as const satisfies Record<SwimMessage['type'], number>;

/** States by their number on the wire. Never reused. */
const states: readonly MemberState[] = ['alive', 'suspect', 'dead', 'left'];

/** Maximum size of a received message, in bytes. This is the size limit of a UDP datagram. */
export const swimMessageBytesMax = 65_507;

/**
 * Encodes a message.
 *
 * @param message - The message.
 * @returns Its bytes.
 */
export function encodeSwimMessage(message: SwimMessage): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(formatVersion);
  writer.u8(typeNumbers[message.type]);
  writer.string(message.from);
  switch (message.type) {
    case 'ping':
    case 'ack':
    case 'nack':
    case 'pingRequest':
      writer.varint(message.sequence);
      writer.string(message.target);
      break;
    case 'sync':
      writer.boolean(message.wantsReply);
      break;
    case 'gossip':
      break;
    default:
      unreachable(message);
  }
  writer.varint(message.updates.length);
  for (const update of message.updates) writeUpdate(update, writer);
  return writer.take();
}

/** Maximum size of a message without its updates, in bytes. */
export const headerBytesMax = 2 + (1 + nodeIdCharactersMax) + 8 + (1 + nodeIdCharactersMax) + 3;

/**
 * Returns the maximum encoded size of an update, in bytes.
 *
 * @param update - The update.
 */
export function updateBytesOf(update: MemberUpdate): number {
  // The constant covers everything except the strings: two id lengths, the address length (two bytes, because an
  // address can have 255 characters), the state, and an incarnation of at most 48 bits.
  return update.id.length + update.by.length + update.address.length + 1 + 1 + 2 + 1 + 7;
}

function writeUpdate(update: MemberUpdate, writer: ByteWriter): void {
  writer.u8(states.indexOf(update.state));
  writer.string(update.id);
  writer.string(update.address);
  writer.varint(update.incarnation);
  if (isAccusation(update.state)) writer.string(update.by);
}

/**
 * Decodes a message.
 *
 * @param bytes - The received bytes, with any length and content.
 * @returns The message, within all limits.
 * @throws DecodeError when the bytes are not a valid message.
 */
export function decodeSwimMessage(bytes: Uint8Array): SwimMessage {
  if (bytes.length > swimMessageBytesMax)
    throw new DecodeError(`a message of ${bytes.length} bytes: at most ${swimMessageBytesMax} are allowed`);
  const reader = new ByteReader(bytes);
  const version = reader.u8();
  if (version !== formatVersion)
    throw new DecodeError(`unknown format version ${version}: only ${formatVersion} is supported`);
  const message = readMessage(reader);
  reader.end();
  return message;
}

function readMessage(reader: ByteReader): SwimMessage {
  const number = reader.u8();
  const from = readNodeId(reader);
  switch (number) {
    case typeNumbers.ping:
      return { type: 'ping', from, ...readSubject(reader), updates: readUpdates(reader) };
    case typeNumbers.ack:
      return { type: 'ack', from, ...readSubject(reader), updates: readUpdates(reader) };
    case typeNumbers.nack:
      return { type: 'nack', from, ...readSubject(reader), updates: readUpdates(reader) };
    case typeNumbers.pingRequest:
      return { type: 'pingRequest', from, ...readSubject(reader), updates: readUpdates(reader) };
    case typeNumbers.sync:
      return { type: 'sync', from, wantsReply: reader.boolean(), updates: readUpdates(reader) };
    case typeNumbers.gossip:
      return { type: 'gossip', from, updates: readUpdates(reader) };
    default:
      throw new DecodeError(`unknown message type ${number}: it must be from 1 to ${typeNumbers.gossip}`);
  }
}

function readSubject(reader: ByteReader): { readonly sequence: number; readonly target: NodeId } {
  return { sequence: reader.varint(), target: readNodeId(reader) };
}

function readUpdates(reader: ByteReader): readonly MemberUpdate[] {
  const count = reader.count(swimMessageBytesMax, 'updates');
  const updates: MemberUpdate[] = [];
  for (let position = 0; position < count; position++) updates.push(readUpdate(reader));
  return updates;
}

function readUpdate(reader: ByteReader): MemberUpdate {
  const number = reader.u8();
  const state = states[number];
  if (state === undefined)
    throw new DecodeError(`unknown member state ${number}: it must be from 0 to ${states.length - 1}`);
  const id = readNodeId(reader);
  const address = readAddress(reader);
  const incarnation = reader.varint();
  if (incarnation > incarnationMax)
    throw new DecodeError(`incarnation ${incarnation} of ${id}: at most ${incarnationMax} is allowed`);
  return { id, address, state, incarnation, by: isAccusation(state) ? readNodeId(reader) : id };
}

function readAddress(reader: ByteReader): string {
  const length = reader.varint();
  if (length > addressCharactersMax)
    throw new DecodeError(`an address of ${length} bytes: at most ${addressCharactersMax} are allowed`);
  const address = decodeUtf8(reader.raw(length));
  if (!isMemberAddress(address))
    throw new DecodeError(
      `${JSON.stringify(address)} is not a valid address: use printable ASCII characters without spaces`,
    );
  return address;
}

/** Returns whether a state is reported by another member instead of the member itself. */
function isAccusation(state: MemberState): boolean {
  return state === 'suspect' || state === 'dead';
}
