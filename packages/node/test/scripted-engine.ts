/** An engine whose effects the test determines, with a transport and a storage that the test controls. */
import {
  type ByteReader,
  type Bytes,
  type ByteWriter,
  type ConsensusEngine,
  type Defer,
  type DurableWrite,
  type Effects,
  type EngineEvent,
  type EngineInput,
  type EngineStart,
  type EngineStatus,
  type Entry,
  type Lane,
  logStart,
  type MessageCodec,
  type NodeId,
  readMembership,
  type SnapshotMeta,
  type Transport,
  type TransportHandler,
  writeMembership,
} from '@synod/core';
import { payloadKinds } from '../src/contracts/payloads.js';

/** A message of the scripted engine. */
export interface Note {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly text: string;
  /** Decoded as a view of the payload, like the entries of a real engine. */
  readonly body?: Uint8Array;
  readonly snapshot?: SnapshotMeta;
}

export const noteCodec: MessageCodec<Note> = {
  encode({ text, body = new Uint8Array(), snapshot }: Note, writer: ByteWriter) {
    writer.string(text);
    writer.bytes(body);
    writer.boolean(snapshot !== undefined);
    if (snapshot === undefined) return;
    writer.varint(snapshot.index);
    writer.varint(snapshot.term);
    writeMembership(writer, snapshot.membership);
  },
  decode(reader: ByteReader, from: NodeId, to: NodeId): Note {
    const text = reader.string();
    const body = reader.bytes();
    if (!reader.boolean()) return body.length === 0 ? { from, to, text } : { from, to, text, body };
    const index = reader.varint();
    const term = reader.varint();
    return { from, to, text, snapshot: { index, term, membership: readMembership(reader) } };
  },
  withSnapshot: (message, snapshot) => ({ ...message, snapshot }),
  offeredSnapshot: ({ snapshot }) => snapshot,
};

type NoteInput = EngineInput<Note>;

/** An engine that records all inputs and returns the effects emitted by the test. */
export class ScriptedEngine implements ConsensusEngine<Note> {
  readonly kind = 'raft';
  readonly id: NodeId;
  readonly start: EngineStart;
  readonly inputs: NoteInput[] = [];
  /** Called for each input; can throw, like an engine with a violated invariant. */
  onStep: (input: NoteInput) => void = () => undefined;
  #effects: Effects<Note> | undefined;
  #sequence = 0;

  constructor(start: EngineStart) {
    this.id = start.id;
    this.start = start;
  }

  step(input: NoteInput): void {
    this.inputs.push(input);
    this.onStep(input);
  }

  /** Adds effects that the next `takeEffects` returns. */
  emit(effects: Partial<Effects<Note>>): void {
    const before = this.#effects;
    const both = <Item>(earlier: readonly Item[] | undefined, later: readonly Item[] | undefined) => [
      ...(earlier ?? []),
      ...(later ?? []),
    ];
    const save = effects.save ?? before?.save;
    this.#effects = {
      ...(save === undefined ? {} : { save }),
      send: both(before?.send, effects.send),
      committed: both(before?.committed, effects.committed),
      reads: both(before?.reads, effects.reads),
      refused: both(before?.refused, effects.refused),
      snapshots: both(before?.snapshots, effects.snapshots),
      events: both<EngineEvent>(before?.events, effects.events),
    };
  }

  /** Returns the next write of this engine. */
  write(...entries: readonly Entry[]): DurableWrite {
    this.#sequence++;
    return { receipt: { sequence: this.#sequence }, entries };
  }

  takeEffects(): Effects<Note> | undefined {
    const effects = this.#effects;
    this.#effects = undefined;
    return effects;
  }

  /** Returns the inputs of one type. */
  inputsOf<Type extends NoteInput['type']>(type: Type): Extract<NoteInput, { readonly type: Type }>[] {
    return this.inputs.filter(
      (input): input is Extract<NoteInput, { readonly type: Type }> => input.type === type,
    );
  }

  status(): EngineStatus {
    return {
      kind: this.kind,
      id: this.id,
      role: 'follower',
      term: 0,
      leader: undefined,
      commitIndex: 0,
      appliedIndex: 0,
      durableIndex: 0,
      firstIndex: 1,
      lastIndex: 0,
      snapshot: logStart,
      membership: this.start.membership,
      peers: [],
      pendingReads: 0,
      explanation: 'nothing is pending',
    };
  }

  fingerprint(): string {
    return '0000000000000000';
  }
}

/**
 * Makes an engine behave like a single-node group: proposals are saved and then committed; reads wait for pending
 * saves.
 */
export function actAlone(engine: ScriptedEngine): void {
  let lastIndex = 0;
  let durableIndex = 0;
  const waiting: Entry[] = [];
  /** The last index of each write, by its sequence number. */
  const lastIndexes = new Map<number, number>();
  engine.onStep = (input) => {
    if (input.type === 'propose') {
      const entries = input.commands.map(({ proposal, data }): Entry => {
        lastIndex++;
        return { index: lastIndex, term: 1, kind: 'command', data: data as Bytes, proposal };
      });
      waiting.push(...entries);
      const save = engine.write(...entries);
      lastIndexes.set(save.receipt.sequence, lastIndex);
      engine.emit({ save });
    } else if (input.type === 'saved') {
      durableIndex = lastIndexes.get(input.receipt.sequence) ?? durableIndex;
      const count = waiting.filter(({ index }) => index <= durableIndex).length;
      engine.emit({ committed: waiting.splice(0, count) });
    } else if (input.type === 'read') {
      engine.emit({ reads: [{ context: input.context, index: durableIndex }] });
    }
  };
}

/** A sent payload. */
export interface SentPayload {
  readonly to: NodeId;
  readonly payload: Uint8Array;
  readonly lane: Lane;
}

/** A transport that records sent payloads; the test calls its handler. */
export class HeldTransport implements Transport {
  readonly local: NodeId;
  readonly payloadBytesMax = Number.POSITIVE_INFINITY;
  readonly sent: SentPayload[] = [];
  /** Whether payloads are accepted. */
  takes = true;
  isClosed = false;
  /** Peers that `connected` returns. */
  peers: readonly NodeId[] = [];
  #handler: TransportHandler | undefined;

  constructor(local: NodeId) {
    this.local = local;
  }

  get handler(): TransportHandler {
    if (this.#handler === undefined) throw new Error('the transport is not started');
    return this.#handler;
  }

  async start(handler: TransportHandler): Promise<void> {
    this.#handler = handler;
  }

  send(to: NodeId, payload: Uint8Array, lane: Lane = 'protocol'): boolean {
    if (!this.takes) return false;
    this.sent.push({ to, payload: new Uint8Array(payload), lane });
    return true;
  }

  connected(): readonly NodeId[] {
    return this.peers;
  }

  async close(): Promise<void> {
    this.isClosed = true;
  }

  /** Connects a peer with the same founding members and settings as this node. */
  connect(peer: NodeId): void {
    this.handler.onPeerUp(peer);
    const introduction = this.sent.findLast(
      ({ to, payload }) => to === peer && payload[0] === payloadKinds.identity,
    );
    if (introduction !== undefined) this.handler.onPayload(peer, introduction.payload);
  }

  /** Returns the texts of the sent notes, in order. */
  notes(): readonly string[] {
    return this.sent
      .filter(({ payload }) => payload[0] !== payloadKinds.identity)
      .flatMap(({ payload }) => noteTexts(payload));
  }
}

function noteTexts(payload: Uint8Array): readonly string[] {
  // The payload kind, then for each note its length, text, an empty body and no snapshot. The texts are short.
  const texts: string[] = [];
  for (let at = 1; at < payload.length; at += (payload[at] ?? 0) + 3) {
    texts.push(Buffer.from(payload.subarray(at + 1, at + 1 + (payload[at] ?? 0))).toString());
  }
  return texts;
}

/** A `defer` function whose callbacks the test releases. */
export class HeldDefer {
  readonly #held: (() => void)[] = [];
  readonly defer: Defer = (callback) => this.#held.push(callback);

  /** Number of waiting callbacks. */
  get size(): number {
    return this.#held.length;
  }

  /** Calls the waiting callbacks, and waits until promises have settled. */
  async release(): Promise<void> {
    for (const callback of this.#held.splice(0)) callback();
    await settled();
  }
}

/** Resolves after one turn of the event loop. */
export async function settled(rounds = 3): Promise<void> {
  for (let round = 0; round < rounds; round++) await new Promise((resolve) => setImmediate(resolve));
}
