/** Makes the random functions of JavaScript and Node.js draw from the seed of the simulated process that calls them. */
import crypto from 'node:crypto';
import type { Globals } from './globals.js';
import type { Process } from './host.js';

type Target = ArrayBufferLike | (ArrayBufferView & { readonly BYTES_PER_ELEMENT?: number });

/** Replaces all random functions for the processes of one run. */
export function replaceRandomness(globals: Globals): void {
  globals.replace(Math, 'random', ({ random }) => random.float());
  for (const name of ['randomBytes', 'pseudoRandomBytes', 'prng', 'rng'])
    globals.replace(crypto, name, withCallback(bytes));
  globals.replace(crypto, 'randomInt', withCallback(integer));
  globals.replace(crypto, 'randomFill', withCallback(fill));
  globals.replace(crypto, 'randomFillSync', fill);
  globals.replace(crypto.webcrypto, 'getRandomValues', (running, array: Target) => fill(running, array));
  for (const owner of [crypto, crypto.webcrypto])
    globals.replace(owner, 'randomUUID', (running) => uuid(4, bytes(running, 15).toString('hex')));
  globals.replace(crypto, 'randomUUIDv7', (running) =>
    uuid(7, Date.now().toString(16).padStart(12, '0') + bytes(running, 9).toString('hex')),
  );
}

/** Lets a function also pass its result to a callback, if that is the last argument. */
function withCallback(draw: (running: Process, ...args: never[]) => unknown) {
  return (running: Process, ...args: never[]): unknown => {
    const callback: unknown = args.at(-1);
    if (typeof callback !== 'function') return draw(running, ...args);
    return process.nextTick(callback, null, draw(running, ...args.slice(0, -1)));
  };
}

function bytes({ random }: Process, length: number): Buffer {
  return Buffer.from(Array.from({ length }, () => random.integer(0, 256)));
}

function integer({ random }: Process, first: number, second?: number): number {
  return second === undefined ? random.integer(0, first) : random.integer(first, second);
}

/** As in Node.js, `offset` and `size` count the elements of a typed array. */
function fill(running: Process, target: Target, offset = 0, size?: number): Target {
  const view: Exclude<Target, ArrayBufferLike> = ArrayBuffer.isView(target) ? target : new Uint8Array(target);
  const unit = view.BYTES_PER_ELEMENT ?? 1;
  const length = size === undefined ? view.byteLength - offset * unit : size * unit;
  new Uint8Array(view.buffer, view.byteOffset, view.byteLength).set(bytes(running, length), offset * unit);
  return target;
}

/** Inserts the version and the variant into 30 hexadecimal digits. */
function uuid(version: number, digits: string): string {
  return digits.replace(/(.{8})(.{4})(.{3})(.{3})/, `$1-$2-${version}$3-8$4-`);
}
