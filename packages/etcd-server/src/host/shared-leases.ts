/**
 * The leases of the processes that share a node. The ids of each process begin with a random number, and a file with that name
 * identifies the process. The node revokes the leases of a process that the kernel reports as ended. Without the file, or if
 * the process cannot be seen, they expire as any others.
 */
import { randomBytes } from 'node:crypto';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type Channel, decode, encodeFrame, prefixBytes } from '@synod/etcd-client/internal/wire';
import { type InternalNode, ownerOnly, processTable } from '@synod/node/internal';
import type { ProcessLeases } from './process-leases.js';

/** An id has a fixed bit, the number of the process, and a counter. It is less than those of `process-leases.ts`. */
const bits = { process: 32n, counter: 26n };
const folderName = 'clients';
const checkMs = 500;

/** Chooses the lease ids of one process. */
export class SharedLeases {
  readonly #name = randomBytes(4).toString('hex');
  #nextId = prefixOf(this.#name) << bits.counter;

  /** Returns a channel that gives an id to each new lease that has none. Once they are used up, the store chooses. */
  wrap(channel: Channel): Channel {
    return {
      name: channel.name,
      start: (request, receiver) => {
        const { method, frame } = request;
        const grant =
          method.method === 'LeaseGrant' ? decode('LeaseGrantRequest', frame, prefixBytes) : undefined;
        if (grant?.ID !== 0n || this.#nextId >> bits.counter !== prefixOf(this.#name))
          return channel.start(request, receiver);
        const withId = encodeFrame(method.request, { TTL: grant.TTL, ID: this.#nextId++ });
        return channel.start({ ...request, frame: withId }, receiver);
      },
      replace: () => this.wrap(channel.replace?.() ?? channel),
      close: (hasHolders) => channel.close(hasHolders),
    };
  }

  /** Writes the file into the node's directory, unless it exists. Never rejects, because a full disk must not prevent the start. */
  async register(directory: string): Promise<void> {
    const folder = join(directory, folderName);
    await mkdir(folder, { recursive: true, mode: ownerOnly.directory })
      .then(() =>
        writeFile(join(folder, this.#name), processTable.own(), { mode: ownerOnly.file, flag: 'wx' }),
      )
      .catch(() => {});
  }
}

/** Revokes the leases of processes that have ended, while the node runs. What fails is tried again. */
export function revokeOfEnded(directory: string, leases: ProcessLeases, node: InternalNode<unknown>): void {
  const folder = join(directory, folderName);
  // Each file is read once, because a read wakes the application's thread several times.
  const identities = new Map<string, string>();
  const check = async (name: string) => {
    const identity = identities.get(name) || (await readFile(join(folder, name), 'utf8'));
    identities.set(name, identity);
    // An empty file is still being written.
    const isRunning = identity === '' || processTable.isRunning(identity);
    if (isRunning) return;
    const prefix = prefixOf(name);
    if (isRunning === false) await leases.revokeAll((id) => id >> bits.counter === prefix);
    await rm(join(folder, name), { force: true });
    identities.delete(name);
  };
  let listedAt: number | undefined;
  const checkAll = async () => {
    const { appliedIndex } = node;
    // A process writes its file before it asks for a lease, so no new file matters until the log has grown.
    const names = appliedIndex === listedAt ? undefined : await readdir(folder).catch(() => undefined);
    if (names !== undefined) listedAt = appliedIndex;
    // One at a time, so that a disk that hangs occupies only one thread of the pool.
    for (const name of names ?? [...identities.keys()]) await check(name).catch(() => (listedAt = undefined));
  };
  let checking: Promise<void> | undefined;
  const start = () => {
    checking ??= checkAll().finally(() => (checking = undefined));
  };
  start();
  node.every(checkMs, start);
}

function prefixOf(name: string): bigint {
  return (1n << bits.process) | BigInt(`0x${name}`);
}
