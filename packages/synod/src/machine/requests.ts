/** What the leader is asked to do. All calls that a node makes in the same turn of the event loop form one request. */
import { ByteReader, ByteWriter, DecodeError, type NodeId } from '@synod/core';
import { decode, encode } from '../state/codec.js';

const types = { open: 1, calls: 2 } as const;

/** The time at which the leader evaluates a request. */
export interface Stamp {
  /** Milliseconds since 1970. */
  readonly nowMs: number;
  /** Total time during which the cluster has had a leader, in milliseconds. Timers use this value as their clock. */
  readonly uptimeMs: number;
}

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
  /** Whether the client has sent it before. The leader learns that only for the whole request. */
  readonly isResent?: boolean;
}

/** A command and its sequence number within the session. */
export interface NumberedCommand extends Command {
  readonly number: number;
}

/** A run of `migrate` that has begun and not returned. */
export interface MigrationAttempt {
  /** The node that runs it, and the token of its process. */
  readonly node: NodeId;
  readonly token: string;
  /** Time of day until which no leader changes the state. */
  readonly untilMs: number;
  /** Number of earlier attempts whose process has ended. */
  readonly crashes: number;
}

/** A request. Only `open` and `calls` are sent between nodes. */
export type Request =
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
  /** Records that `migrate` begins, or that it has returned. */
  | { readonly type: 'migration'; readonly attempt: MigrationAttempt | undefined }
  /** Proposes the state that was migrated after `index` handler calls. It is skipped if any handler has run since. */
  | { readonly type: 'upgrade'; readonly version: number; readonly index: number; readonly body: Uint8Array }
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
      /** Whether any of the calls was sent before. */
      readonly isResent: boolean;
      readonly calls: readonly NumberedCommand[];
    };

const writer = new ByteWriter();

/** Encodes a request. The bytes are valid until the next call: they are copied when they are sent. */
export function encodeRequest(request: Extract<Request, { type: keyof typeof types }>): Uint8Array {
  writer.clear();
  writer.u8(types[request.type]);
  if (request.type === 'open') {
    writer.string(request.node);
    writer.string(request.token);
    writer.varint(request.version);
  } else {
    writer.varint(request.session);
    writer.varint(request.lowest);
    writer.varint(request.after);
    writer.boolean(request.isResent);
    writer.raw(encode(request.calls.map(partsOf)));
  }
  return writer.view();
}

/** Decodes a request. Throws a DecodeError if it was not written by {@link encodeRequest}. */
export function decodeRequest(bytes: Uint8Array): Request {
  const reader = new ByteReader(bytes);
  const type = reader.u8();
  if (type === types.open)
    return { type: 'open', node: reader.string(), token: reader.string(), version: reader.varint() };
  if (type !== types.calls) throw new DecodeError(`request has the unknown type ${type}`);
  const [session, lowest, after] = [reader.varint(), reader.varint(), reader.varint()];
  return {
    type: 'calls',
    session,
    lowest,
    after,
    isResent: reader.boolean(),
    calls: commandsIn(bytes, reader.position),
  };
}

function partsOf({ number, name, input, key, client }: NumberedCommand): readonly unknown[] {
  if (client !== undefined) return [number, name, input, key, client.token, client.number, client.lowest];
  return key === undefined ? [number, name, input] : [number, name, input, key];
}

function commandsIn(bytes: Uint8Array, start: number): readonly NumberedCommand[] {
  const commands = decode(bytes, start);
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
