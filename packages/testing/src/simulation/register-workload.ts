/**
 * A small key-value state machine with client sessions, for simulations of an engine alone: put, append and
 * compare-and-set, each applied exactly once even if a client repeats it (Raft dissertation §6.3).
 */
import {
  ByteReader,
  ByteWriter,
  decodeUtf8,
  encodeUtf8,
  type StateMachine,
  type StateMachineRestore,
} from '@synod/core';
import type { ClientTurn, Workload } from './subject.js';

/** A request to the registers. */
export type RegisterRequest =
  | { readonly type: 'get'; readonly key: string }
  | {
      readonly type: 'put' | 'append';
      readonly key: string;
      readonly value: string;
      readonly client: number;
      readonly sequence: number;
    }
  | {
      readonly type: 'compareAndSet';
      readonly key: string;
      readonly expected: string;
      readonly value: string;
      readonly client: number;
      readonly sequence: number;
    };

/**
 * The result of a request. `get` returns the value, which is empty if the register was never set. `compareAndSet`
 * returns whether it succeeded. Other requests return nothing.
 */
export type RegisterAnswer = string | boolean | undefined;

interface Session {
  readonly sequence: number;
  readonly answer: RegisterAnswer;
}

/** Registers by name, with a session for each client. */
export class RegisterMachine implements StateMachine<RegisterAnswer> {
  #values = new Map<string, string>();
  #sessions = new Map<number, Session>();
  #appliedTwice: string | undefined;

  /**
   * A value that was appended twice, if any. Sessions must prevent this, because each value is appended by only one
   * request.
   */
  get appliedTwice(): string | undefined {
    return this.#appliedTwice;
  }

  /**
   * Returns the value of a register, or an empty string if it was never set.
   *
   * @param key - Its name.
   */
  get(key: string): string {
    return this.#values.get(key) ?? '';
  }

  /**
   * Applies a request, unless the client's session shows that it was already applied.
   *
   * @param _index - Its index in the log.
   * @param command - The encoded request.
   */
  apply(_index: number, command: Uint8Array): RegisterAnswer {
    const request = decodeRequest(command);
    const { client, sequence } = request;
    const session = this.#sessions.get(client);
    if (session?.sequence === sequence) return session.answer;
    // A late duplicate of an old request, whose result the client has already received.
    if (session !== undefined && sequence < session.sequence) return undefined;
    const answer = this.#change(request);
    this.#sessions.set(client, { sequence, answer });
    return answer;
  }

  #change(request: Change): RegisterAnswer {
    const before = this.#values.get(request.key) ?? '';
    switch (request.type) {
      case 'put':
        this.#values.set(request.key, request.value);
        return undefined;
      case 'append':
        if (before.includes(request.value)) this.#appliedTwice = request.value;
        // Limits the length, so that long runs do not become slow.
        this.#values.set(request.key, (before + request.value).slice(-valueCharactersMax));
        return undefined;
      case 'compareAndSet':
        if (before !== request.expected) return false;
        this.#values.set(request.key, request.value);
        return true;
    }
  }

  /** Returns all registers and sessions in sorted order, so that equal states have equal bytes. */
  snapshot(): Iterable<Uint8Array> {
    const writer = new ByteWriter();
    const values = sorted(this.#values);
    writer.varint(values.length);
    for (const [key, value] of values) {
      writer.string(key);
      writer.string(value);
    }
    writer.varint(this.#sessions.size);
    for (const [client, { sequence, answer }] of sorted(this.#sessions)) {
      writer.varint(client);
      writer.varint(sequence);
      writer.string(answer === undefined ? '' : JSON.stringify(answer));
    }
    return [writer.take()];
  }

  /** Begins to replace the state by a snapshot. */
  restore(): StateMachineRestore {
    const writer = new ByteWriter();
    return {
      write: (chunk) => writer.raw(chunk),
      finish: () => {
        const reader = new ByteReader(writer.take());
        this.#values = new Map();
        this.#sessions = new Map();
        for (let left = reader.varint(); left > 0; left--) {
          const key = reader.string();
          this.#values.set(key, reader.string());
        }
        for (let left = reader.varint(); left > 0; left--) {
          const client = reader.varint();
          const sequence = reader.varint();
          const answer = reader.string();
          this.#sessions.set(client, { sequence, answer: answer === '' ? undefined : JSON.parse(answer) });
        }
        reader.end();
      },
    };
  }
}

/**
 * Maximum length of a value, which keeps `append` fast.
 *
 * @internal
 */
export const valueCharactersMax = 24;

function sorted<Key extends string | number, Value>(map: ReadonlyMap<Key, Value>): readonly [Key, Value][] {
  return [...map].sort(([left], [right]) => (left < right ? -1 : 1));
}

type Change = Exclude<RegisterRequest, { readonly type: 'get' }>;

/** Encodes the fields as lines. Keys and values contain no line feeds. Faster to decode than JSON. */
function encodeRequest(change: Change): Uint8Array {
  const { type, key, client, sequence, value } = change;
  const expected = type === 'compareAndSet' ? `${change.expected}\n` : '';
  return encodeUtf8(`${type}\n${key}\n${client}\n${sequence}\n${value}\n${expected}`);
}

function decodeRequest(bytes: Uint8Array): Change {
  const [type, key = '', client, sequence, value = '', expected = ''] = decodeUtf8(bytes).split('\n');
  // No validation, because the log contains only requests that this file has encoded.
  if (type === 'compareAndSet')
    return {
      type: 'compareAndSet',
      key,
      expected,
      value,
      client: Number(client),
      sequence: Number(sequence),
    };
  return {
    type: type === 'put' ? 'put' : 'append',
    key,
    value,
    client: Number(client),
    sequence: Number(sequence),
  };
}

const keys = ['a', 'b', 'c', 'd', 'e'];

/**
 * Returns clients that put, append, compare-and-set and read a few keys.
 *
 * @returns The workload. Add `checkHistory` to check linearizability.
 */
export function registerWorkload(): Workload<RegisterMachine, RegisterRequest, RegisterAnswer> {
  return {
    createMachine: () => new RegisterMachine(),
    next: nextRequest,
    encode: (request) => (request.type === 'get' ? undefined : encodeRequest(request)),
    read: (machine, request) => machine.get(request.key),
    withoutAnswer: 'repeat',
    check: ({ appliedTwice }) =>
      appliedTwice === undefined ? undefined : `${JSON.stringify(appliedTwice)} was appended twice`,
  };
}

function nextRequest({ client, sequence, random }: ClientTurn): RegisterRequest {
  const key = keys[random.integer(0, keys.length)] ?? 'a';
  const dice = random.float();
  if (dice < 0.4) return { type: 'get', key };
  const value = `${client}.${sequence}`;
  if (dice < 0.65) return { type: 'put', key, value, client, sequence };
  if (dice < 0.85) return { type: 'append', key, value: `(${value})`, client, sequence };
  const expected = random.chance(0.5) ? '' : `${client}.${sequence - random.integer(1, 6)}`;
  return { type: 'compareAndSet', key, expected, value, client, sequence };
}
