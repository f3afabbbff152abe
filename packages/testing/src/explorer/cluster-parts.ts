/**
 * Stores the distinct node states and messages of an exploration, each with a number and with its hash under every
 * permutation of the node ids.
 */
import {
  ByteReader,
  ByteWriter,
  type EngineMessage,
  type Entry,
  FingerprintBuilder,
  type NodeId,
} from '@synod/core';
import { invariant } from '@synod/core/toolkit';
import { type CheckedNode, writtenLog } from './cluster-rules.js';
import type { ExploredEngine, ExploredNode } from './explored-node.js';
import { StateHash } from './state-hash.js';

interface Hashed {
  /** Lower halves of the hashes, by permutation. */
  readonly lows: readonly number[];
  /** Upper halves of the hashes, by permutation. */
  readonly highs: readonly number[];
}

/** A node state with its hashes. */
export interface KnownNode<Message extends EngineMessage> extends CheckedNode<Message>, Hashed {
  /** A hash that does not depend on node ids: the sum of the hashes under all permutations. */
  readonly symmetricHash: number;
}

/** A message with its hashes. */
export interface KnownMessage<Message extends EngineMessage> extends Hashed {
  /** The message after encoding and decoding, as its receiver gets it. */
  readonly message: Message;
  /** Position of the receiver. */
  readonly to: number;
  /** Number of the link from the sender to the receiver. */
  readonly link: number;
  /** Description of the message. */
  readonly text: string;
}

/** All node states and messages so far. */
export class ClusterParts<Message extends EngineMessage> {
  /** All permutations of node positions. The first is the identity. */
  readonly permutations: readonly (readonly number[])[];
  readonly #engine: ExploredEngine<Message>;
  readonly #ids: readonly NodeId[];
  readonly #renamings: readonly ((id: NodeId) => string)[];
  readonly #nodes: KnownNode<Message>[] = [];
  readonly #nodeNumbers = new Map<string, number>();
  readonly #messages: KnownMessage<Message>[] = [];
  readonly #messageNumbers = new Map<string, number>();
  readonly #writer = new ByteWriter();
  readonly #hash = new StateHash();

  constructor(engine: ExploredEngine<Message>, ids: readonly NodeId[]) {
    this.#engine = engine;
    this.#ids = ids;
    const identity = ids.map((_, place) => place);
    this.permutations = engine.renameHardState === undefined ? [identity] : permutationsOf(identity);
    this.#renamings = this.permutations.map((permutation) => {
      const names = new Map(permutation.map((place, part) => [ids[place] ?? '', ids[part] ?? '']));
      return (id) => names.get(id) ?? id;
    });
  }

  get nodeCount(): number {
    return this.#nodes.length;
  }

  get messageCount(): number {
    return this.#messages.length;
  }

  node(number: number): KnownNode<Message> {
    const node = this.#nodes[number];
    invariant(node !== undefined, `node state ${number} must have been visited`);
    return node;
  }

  message(number: number): KnownMessage<Message> {
    const message = this.#messages[number];
    invariant(message !== undefined, `message ${number} must have been sent`);
    return message;
  }

  /** Returns the number of a node state. Assigns a new number to a new state. */
  nodeNumber(node: ExploredNode<Message>): number {
    const digests = this.#renamings.map((rename) => this.#digestOf(node, rename));
    const [key = ''] = digests;
    const known = this.#nodeNumbers.get(key);
    if (known !== undefined) return known;
    const number = this.#nodes.length;
    const lows = digests.map((digest) => Number.parseInt(digest.slice(8), 16) | 0);
    this.#nodes.push({
      ...node,
      log: writtenLog(node),
      symmetricHash: lows.reduce((sum, low) => (sum + low) | 0, 0),
      lows,
      highs: digests.map((digest) => Number.parseInt(digest.slice(0, 8), 16) | 0),
    });
    this.#nodeNumbers.set(key, number);
    return number;
  }

  /** Returns the number of a message, which is encoded and decoded as on a real link. */
  messageNumber(message: Message): number {
    const { from, to } = message;
    this.#writer.clear();
    this.#engine.codec.encode(message, this.#writer);
    const bytes = this.#writer.copy();
    const key = `${from} ${to} ${bytes.join()}`;
    const known = this.#messageNumbers.get(key);
    if (known !== undefined) return known;
    const reader = new ByteReader(bytes);
    const received = this.#engine.codec.decode(reader, from, to);
    reader.end();
    const hashes = this.#renamings.map((rename) => {
      const { low, high } = this.#hash
        .clear()
        .text(rename(from))
        .text(rename(to))
        .text(bytes.join())
        .finish();
      return { low, high };
    });
    const place = this.#ids.indexOf(to);
    const number = this.#messages.length;
    this.#messages.push({
      message: received,
      to: place,
      link: this.#ids.indexOf(from) * this.#ids.length + place,
      text: describeMessage(received),
      lows: hashes.map(({ low }) => low),
      highs: hashes.map(({ high }) => high),
    });
    this.#messageNumbers.set(key, number);
    return number;
  }

  #digestOf(node: ExploredNode<Message>, rename: (id: NodeId) => string): string {
    const digest = new FingerprintBuilder();
    digest.text(rename(node.id)).text(node.engine.fingerprint({ untimed: true, rename }));
    this.#addHardState(digest, node.hardState, rename);
    addEntries(digest, node.disk);
    digest.number(node.machineIndex).number(node.saves.length);
    for (const { write, messages } of node.saves) {
      digest.boolean(write !== undefined).number(write?.truncateFrom ?? -1);
      addEntries(digest, write?.entries ?? []);
      this.#addHardState(digest, write?.hardState, rename);
      digest.number(messages.length);
      for (const message of messages) {
        this.#writer.clear();
        this.#engine.codec.encode(message, this.#writer);
        digest.text(rename(message.to)).bytes(this.#writer.copy());
      }
    }
    digest.plain(node.termsLed);
    const votes = [...node.votes].sort(([left], [right]) => left - right);
    digest.number(votes.length);
    for (const [term, candidate] of votes) digest.number(term).text(rename(candidate));
    addEntries(digest, node.applied);
    return digest.digest();
  }

  #addHardState(
    digest: FingerprintBuilder,
    hardState: Uint8Array | undefined,
    rename: (id: NodeId) => string,
  ): void {
    digest.boolean(hardState !== undefined);
    if (hardState === undefined) return;
    digest.bytes(this.#engine.renameHardState?.(hardState, rename) ?? hardState);
  }
}

function addEntries(digest: FingerprintBuilder, entries: readonly Entry[]): void {
  digest.number(entries.length);
  for (const { index, term, kind, data } of entries) digest.number(index).number(term).text(kind).bytes(data);
}

function permutationsOf(places: readonly number[]): readonly (readonly number[])[] {
  if (places.length <= 1) return [places];
  return places.flatMap((first) =>
    permutationsOf(places.filter((place) => place !== first)).map((others) => [first, ...others]),
  );
}

/**
 * Describes a message, for example as
 * `n2 receives appendEntries from n1: term 1, prevLogIndex 0, entries [1 of term 1]`.
 */
function describeMessage(message: EngineMessage): string {
  const { from, to } = message;
  const fields: string[] = [];
  let type = 'a message';
  for (const [name, value] of Object.entries(message)) {
    if (name === 'type') type = String(value);
    else if (name !== 'from' && name !== 'to') fields.push(`${name} ${describeField(value)}`);
  }
  return `${to} receives ${type} from ${from}: ${fields.join(', ')}`;
}

function describeField(value: unknown): string {
  if (!Array.isArray(value)) return typeof value === 'object' ? JSON.stringify(value) : String(value);
  const items = value.map((item) =>
    typeof item === 'object' && item !== null && 'index' in item && 'term' in item
      ? `${String(item.index)} of term ${String(item.term)}`
      : describeField(item),
  );
  return `[${items.join(', ')}]`;
}
