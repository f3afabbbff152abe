/**
 * Idempotency keys, with the results of their calls. They are part of the replicated data.
 *
 * A key is never deleted within its *retention*, which the machine declares. If such keys fill their memory, calls with
 * new keys are refused, because deleting one could let its command run twice. Older keys stay for up to a day while
 * there is room.
 *
 * Times are measured in the cluster's uptime, which ignores the system time and pauses while there is no leader. So
 * restarts and elections can only make a key last longer. Only the leader deletes and refuses keys, so nodes may have
 * different limits.
 */
import { invariant } from '@synod/core/toolkit';
import { memoryShare } from '@synod/node/internal';
import { heapSize } from '../state/heap-size.js';
import { plainSize } from '../state/plain-data.js';
import { hashInput } from './input-hash.js';
import type { Failure, Outcome } from './outcome.js';
import type { Command } from './requests.js';

/** The keys in the replicated data. The leader changes them through a *draft*, a proxy that records changes. */
export interface KeyData {
  readonly uptimeMs: number;
  /** Results by idempotency key, oldest first. */
  readonly keys: Map<string, KeptResult>;
}

/** The record of a key. Records that earlier builds have stored lack the optional fields. */
interface KeptResult {
  readonly command: string;
  /** A result without this hash matches any input. */
  readonly inputHash?: string;
  readonly outcome: Outcome;
  /** The `plainSize` of the key and of this record. */
  readonly bytes: number;
  /** The `heapSize` of the outcome. It is stored so that a new leader need not traverse all results. */
  readonly heapBytes?: number;
  /** Cluster uptime at which the command was executed. */
  readonly atMs: number;
  /** The retention that the call was promised. It is stored so that a leader with other code keeps the promise. */
  readonly keptMs?: number;
}

/** The retention of a record without `keptMs`, in milliseconds. */
const unstatedMs = 10 * 60_000;
/** A key whose retention has passed stays until this age, while all keys fit their memory and this `plainSize`. */
const spareMs = 24 * 3_600_000;
const spareBytesMax = 128 * 1024 * 1024;
/** Keys are deleted until this many bytes are free, so that not every call has to wait for a deletion. */
const roomBytes = 256 * 1024;
/** Memory of a record and of its entries in the maps and the digest, in bytes. */
const recordBytes = 200;
/** Maximum number of keys that one step deletes. After an idle day, all of them have expired at once. */
const expiredPerStepMax = 2000;

/** Manages the keys on the leader, including uncommitted changes. Its methods take a draft of `KeyData`. */
export class IdempotencyKeys {
  readonly #retentionMs: number;
  readonly #memoryBytesMax: number;
  /** The keys of each retention, oldest first. With one queue, a long retention would block the deletion of later keys. */
  readonly #queues = new Map<number, string[]>();
  #bytes = 0;
  #memoryBytes = 0;
  /** The second of the uptime in which `expire` last completed. */
  #expiredSecond = 0;
  #needsRoom = false;

  /**
   * @param retentionMs - The `keyRetentionMs` of this node's machine. It also extends the keys with a shorter retention.
   * @param memoryBytesMax - Default: a fifth of the heap.
   */
  constructor(
    committed: KeyData,
    retentionMs: number,
    memoryBytesMax = memoryShare(1 / 10, Number.POSITIVE_INFINITY),
  ) {
    this.#retentionMs = retentionMs;
    this.#memoryBytesMax = memoryBytesMax;
    for (const [key, kept] of committed.keys) this.#count(key, kept);
  }

  /** Whether a call has filled the memory of the keys. Further calls then wait for `expire` to make room. */
  get needsRoom(): boolean {
    return this.#needsRoom;
  }

  /**
   * Executes a command, unless its idempotency key shows that it was executed before.
   *
   * @returns The key if the result is kept under it, and otherwise the outcome.
   */
  executeOnce(
    data: KeyData,
    command: Command,
    execute: (command: Command) => Outcome,
  ): Outcome | { readonly key: string } {
    const { name, key, keptMs = this.#retentionMs } = command;
    if (key === undefined) return execute(command);
    const earlier = data.keys.get(key);
    const inputHash = command.inputHash ?? hashInput(command.input);
    if (earlier !== undefined) {
      if (earlier.command === name && (earlier.inputHash ?? inputHash) === inputHash) return { key };
      const use = earlier.command === name ? 'with another input' : `for the command ${earlier.command}`;
      const message = `the key of this call was already used ${use}: use a new key for each request`;
      return { code: 'KEY_REUSED', message };
    }
    if (this.#memoryBytes >= this.#memoryBytesMax) return this.#refusal();
    const outcome = execute(command);
    // A call that failed has changed nothing, so it can be repeated with the same key.
    if ('code' in outcome) return outcome;
    const heapBytes = heapSize(outcome);
    const kept = { command: name, inputHash, outcome, bytes: 0, heapBytes, atMs: data.uptimeMs, keptMs };
    kept.bytes = plainSize(key) + plainSize(kept);
    data.keys.set(key, kept);
    this.#count(key, kept);
    this.#needsRoom = this.#memoryBytes >= this.#memoryBytesMax;
    return { key };
  }

  /** Deletes the keys that may go and are a day old or no longer fit. Returns `false` if some are left for the next step. */
  expire(data: KeyData, uptimeMs: number): boolean {
    // Only once a second, because reading through a draft and shortening a long queue are costly.
    const second = Math.floor(uptimeMs / 1000);
    if (second <= this.#expiredSecond && !this.#needsRoom) return true;
    let left = expiredPerStepMax;
    for (const [retentionMs, queue] of this.#queues) {
      let count = 0;
      for (const key of queue) {
        if (count === left || !this.#deleteIfDue(data, key, retentionMs, uptimeMs)) break;
        count++;
      }
      queue.splice(0, count);
      left -= count;
      if (left === 0) return false;
    }
    this.#expiredSecond = second;
    this.#needsRoom = false;
    return true;
  }

  #count(key: string, kept: KeptResult): void {
    const retentionMs = Math.max(kept.keptMs ?? unstatedMs, this.#retentionMs);
    const queue = this.#queues.get(retentionMs);
    if (queue === undefined) this.#queues.set(retentionMs, [key]);
    else queue.push(key);
    this.#bytes += kept.bytes;
    this.#memoryBytes += memoryOf(kept);
  }

  #deleteIfDue(data: KeyData, key: string, retentionMs: number, uptimeMs: number): boolean {
    const kept = data.keys.get(key);
    invariant(kept !== undefined, 'a queued idempotency key must be in the replicated data');
    const hasRoom = this.#bytes <= spareBytesMax && this.#memoryBytes <= this.#memoryBytesMax - roomBytes;
    if (uptimeMs - kept.atMs < Math.max(retentionMs, hasRoom ? spareMs : 0)) return false;
    this.#bytes -= kept.bytes;
    this.#memoryBytes -= memoryOf(kept);
    return data.keys.delete(key);
  }

  #refusal(): Failure {
    return {
      code: 'OVERLOADED',
      message: `the idempotency keys that must still be kept fill the allowed ${this.#memoryBytesMax} bytes of memory: try again later, and lower keyRetentionMs, return smaller results, or raise --max-old-space-size`,
    };
  }
}

/** Estimates the memory of a record. `bytes` counts twice, because a character can take two bytes. */
function memoryOf({ bytes, outcome, heapBytes = heapSize(outcome) }: KeptResult): number {
  return recordBytes + 2 * bytes + heapBytes;
}
