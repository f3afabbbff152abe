/**
 * Format of the commands in the log. The node that receives the call encodes the request; the leader prepends a
 * timestamp. All calls made in the same turn of the event loop form one request, so they share one entry of the log.
 */
import { ByteReader, ByteWriter, DecodeError, type NodeId } from '@synod/core';
import { decode, encode } from '../state/codec.js';
import type { Stamp } from './machine-state.js';

const types = { tick: 0, open: 1, calls: 2, direct: 3, upgrade: 4, lead: 5 } as const;

/** A command with its input. */
export interface Command {
  readonly name: string;
  readonly input: unknown;
  /** Idempotency key. */
  readonly key: string | undefined;
  /** Present if a remote client made the call. */
  readonly client?: ClientCall | undefined;
}

/** Identifies a call of a remote client, whichever node submits it. */
export interface ClientCall {
  /** Random string that identifies the client. */
  readonly token: string;
  /** Sequence number of the call. */
  readonly number: number;
  /** Number of the oldest call for whose result the client still waits. */
  readonly lowest: number;
}

/** A command and its sequence number within the session. */
export interface NumberedCommand extends Command {
  readonly number: number;
}

/** A request in the log. */
export type LogRequest =
  /** Only advances the time, so that due timers fire. */
  | { readonly type: 'tick' }
  /** Gives the leader that proposes it a fencing token. */
  | { readonly type: 'lead' }
  /** Opens a session for a node, and ends the node's previous session. */
  | {
      readonly type: 'open';
      readonly node: NodeId;
      /** Random string that identifies the process. */
      readonly token: string;
      /** Newest version of the machine that the node has. */
      readonly version: number;
    }
  /**
   * Migrates the state to a newer version of the machine. The leader has tested the migration on the state as it was
   * after `index` handler calls. The migration is skipped if any handler has run since.
   */
  | { readonly type: 'upgrade'; readonly version: number; readonly index: number }
  /** Executes a command without a session. Duplicates are detected only by the command's idempotency key. */
  | { readonly type: 'direct'; readonly command: Command }
  /** Executes each of the commands once, in their order. */
  | {
      readonly type: 'calls';
      /** The session id. */
      readonly session: number;
      /** Number of the oldest call that is still waiting for its result. */
      readonly lowest: number;
      /** Number of the call that must be executed before these; 0 if there is none. */
      readonly after: number;
      readonly calls: readonly NumberedCommand[];
    };

const describedBytesMax = 512;
const requestWriter = new ByteWriter();
const entryWriter = new ByteWriter();

/** Encodes a request. The bytes are valid until the next call: they are copied when they are sent or proposed. */
export function encodeRequest(request: LogRequest): Uint8Array {
  const writer = requestWriter;
  writer.clear();
  writer.u8(types[request.type]);
  if (request.type === 'open') {
    writer.string(request.node);
    writer.string(request.token);
    writer.varint(request.version);
  } else if (request.type === 'upgrade') {
    writer.varint(request.version);
    writer.varint(request.index);
  } else if (request.type === 'direct') writer.raw(encode([partsOf({ ...request.command, number: 0 })]));
  else if (request.type === 'calls') {
    writer.varint(request.session);
    writer.varint(request.lowest);
    writer.varint(request.after);
    writer.raw(encode(request.calls.map(partsOf)));
  }
  return writer.view();
}

/** Prepends the timestamp to a request. The bytes are valid until the next call. */
export function stampRequest({ nowMs, uptimeMs, version }: Stamp, request: Uint8Array): Uint8Array {
  const writer = entryWriter;
  writer.clear();
  writer.varint(version);
  writer.varint(nowMs);
  writer.varint(uptimeMs);
  writer.raw(request);
  return writer.view();
}

/**
 * Decodes an entry of the log.
 *
 * @throws DecodeError when it was not written by {@link stampRequest}.
 */
export function decodeEntry(entry: Uint8Array): { readonly stamp: Stamp; readonly request: LogRequest } {
  const reader = new ByteReader(entry);
  const version = reader.varint();
  const stamp = { version, nowMs: reader.varint(), uptimeMs: reader.varint() };
  return { stamp, request: decodeRequest(entry, reader) };
}

/** Describes an entry in a few words, without the inputs of its commands. */
export function describeEntry(entry: Uint8Array): string {
  // Long entries are described when they are committed. Decoding them twice would slow the node down.
  if (entry.length > describedBytesMax) return `commands of ${entry.length} bytes`;
  try {
    const { request } = decodeEntry(entry);
    if (request.type === 'tick') return 'advance the time';
    if (request.type === 'lead') return 'issue a token to the leader';
    if (request.type === 'open') return `open a session for ${request.node}`;
    if (request.type === 'upgrade') return `upgrade to version ${request.version}`;
    return request.type === 'direct'
      ? request.command.name
      : request.calls.map(({ name }) => name).join(', ');
  } catch {
    return `an invalid entry of ${entry.length} bytes`;
  }
}

function decodeRequest(entry: Uint8Array, reader: ByteReader): LogRequest {
  const type = reader.u8();
  if (type === types.tick) return { type: 'tick' };
  if (type === types.lead) return { type: 'lead' };
  if (type === types.open)
    return { type: 'open', node: reader.string(), token: reader.string(), version: reader.varint() };
  if (type === types.upgrade) return { type: 'upgrade', version: reader.varint(), index: reader.varint() };
  if (type === types.direct) {
    const [command] = commandsIn(entry, reader.position);
    if (command !== undefined) return { type: 'direct', command };
  }
  if (type !== types.calls) throw new DecodeError(`request has the unknown type ${type}`);
  const [session, lowest, after] = [reader.varint(), reader.varint(), reader.varint()];
  return { type: 'calls', session, lowest, after, calls: commandsIn(entry, reader.position) };
}

function partsOf({ number, name, input, key, client }: NumberedCommand): readonly unknown[] {
  if (client !== undefined) return [number, name, input, key, client.token, client.number, client.lowest];
  return key === undefined ? [number, name, input] : [number, name, input, key];
}

function commandsIn(entry: Uint8Array, start: number): readonly NumberedCommand[] {
  const commands = decode(entry, start);
  if (!Array.isArray(commands)) throw new DecodeError('a request has no list of commands');
  return commands.map((parts: unknown) => {
    if (!Array.isArray(parts)) throw new DecodeError('a command is not an array');
    const [number, name, input, key, token, call, lowest]: readonly unknown[] = parts;
    if (typeof number !== 'number' || typeof name !== 'string')
      throw new DecodeError('a command has no name');
    const isClient = typeof token === 'string' && typeof call === 'number' && typeof lowest === 'number';
    const client = isClient ? { token, number: call, lowest } : undefined;
    return { number, name, input, key: typeof key === 'string' ? key : undefined, client };
  });
}
