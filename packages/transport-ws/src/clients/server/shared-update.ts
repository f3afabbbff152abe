/** Encodes a snapshot or change once for all subscribers, and still lets each handler read and edit its own copy. */
import { InvalidArgumentError } from '@synod/core';
import type { Update } from '../../calls/call-types.js';
import { decodeValue, encodeValue } from '../../calls/call-values.js';
import { copyPayload, type Payload } from '../../calls/payload.js';
import { encodedMark } from '../../calls/typed-handlers.js';

/** A snapshot or change, as it is sent. */
export interface EncodedUpdate {
  readonly type: 'snapshot' | 'change';
  readonly version: number;
  readonly cursor: string;
  readonly bytes: Uint8Array;
}

/** The field of an update that has its value. */
const fieldOf = { snapshot: 'state', change: 'change' } as const;

/** @throws TypeError when a typed call cannot carry the value. */
export function encodeUpdate(
  type: EncodedUpdate['type'],
  version: number,
  cursor: string,
  value: unknown,
): EncodedUpdate {
  const bytes = copyPayload(encodeValue({ type, cursor, [fieldOf[type]]: value }));
  return { type, version, cursor, bytes };
}

/** Returns the update for one subscriber. If its handler reads the value, it gets a copy, which is sent with any edits. */
export function shareUpdate(encoded: EncodedUpdate): Update {
  return new SharedUpdate(encoded) as unknown as Update;
}

class SharedUpdate {
  readonly type: string;
  readonly cursor: string;
  readonly #encoded: EncodedUpdate;
  #decoded: Record<string, unknown> | undefined;
  /** An own property, so that `{ ...update }` includes it. */
  static readonly #value = {
    enumerable: true,
    get(this: SharedUpdate): unknown {
      this.#decoded ??= decodeValue(this.#encoded.bytes, { limits: {} }) as Record<string, unknown>;
      return this.#decoded[fieldOf[this.#encoded.type]];
    },
    // Without a setter, code outside strict mode would lose its assignment in silence, and send what it meant to hide.
    set(this: SharedUpdate): never {
      const field = fieldOf[this.#encoded.type];
      throw new InvalidArgumentError(
        `the ${field} of an update cannot be replaced: yield { ...update, ${field} }`,
      );
    },
  };

  constructor(encoded: EncodedUpdate) {
    this.type = encoded.type;
    this.cursor = encoded.cursor;
    this.#encoded = encoded;
    // An assignment to a field would not be sent, so it must fail.
    Object.freeze(Object.defineProperty(this, fieldOf[encoded.type], SharedUpdate.#value));
  }

  [encodedMark](): Payload {
    return this.#decoded === undefined ? this.#encoded.bytes : encodeValue(this.#decoded);
  }
}
