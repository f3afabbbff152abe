/**
 * Manages the leases of the processes that share a node (`embedShared`). Each process picks a random prefix for its
 * lease ids, and writes its process identity to the file `synod-clients/<prefix>` in the data directory. When the kernel
 * reports that a process has ended, the node revokes the leases with its prefix. If the file is missing or the node
 * cannot see the process, the leases expire normally.
 */
import { randomBytes } from 'node:crypto';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type Channel, decode, encodeFrame, prefixBytes } from '@synod/etcd-client/internal/wire';
import { type InternalNode, ownerOnly, processTable } from '@synod/node/internal';
import type { ProcessLeases } from '../host/process-leases.js';

/**
 * Bit widths in a lease id, which consists of a leading 1, the random prefix, and a counter. The ids that
 * `ProcessLeases` chooses are one bit longer, so they cannot collide with these.
 */
const bits = { process: 32n, counter: 26n };
const folderName = 'synod-clients';
const checkMs = 500;

/** Chooses the lease ids of one process. */
export class SharedLeases {
  readonly #name = randomBytes(4).toString('hex');
  #nextId = prefixOf(this.#name) << bits.counter;

  /** Returns a channel that adds an id to lease grants without one. If the counter runs out, the store picks ids. */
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

  /** Writes this process's identity file, unless it exists. Never rejects: a full disk must not prevent the start. */
  async register(directory: string): Promise<void> {
    const folder = join(directory, folderName);
    await mkdir(folder, { recursive: true, mode: ownerOnly.directory })
      .then(() =>
        writeFile(join(folder, this.#name), processTable.own(), { mode: ownerOnly.file, flag: 'wx' }),
      )
      .catch(() => {});
  }
}

/** Periodically revokes the leases of processes that have ended. A failed revocation is retried at the next check. */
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
    // List the folder again only if the log has grown or a check failed. This misses no process that has a lease: a
    // process writes its file before it requests a lease, and granting the lease adds an entry to the log.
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
