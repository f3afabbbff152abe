/**
 * Tells a new leader how much of their TTL the leases had used under its predecessor. Renewals are not in the log, so only
 * that node knows. Its times are final once it has stopped its timers, because it confirms no later renewal. They hold only
 * for the leader whose fencing token directly follows its own: any leader in between may have renewed a lease.
 */
import { ByteReader, ByteWriter } from '@synod/core';
import type { InternalNode } from '@synod/node/internal';
import type { LeaseCheckpoint } from '../kv/commands/control-command.js';

const method = 'etcd.lease-handover';
/** Further leases rely on their checkpoints, so that the answer stays small. */
const leasesMax = 10_000;

/** Both sides of the handover on one node. */
export class LeaseHandover {
  /** Stops answering. */
  readonly close: () => void;
  readonly #node: InternalNode<unknown>;
  readonly #failoverMs: number;
  #offer: { readonly token: string; readonly untilMs: number; readonly times: Uint8Array } | undefined;

  constructor(node: InternalNode<unknown>, failoverMs: number) {
    this.#node = node;
    this.#failoverMs = failoverMs;
    this.close = node.peers.handleOwn(method, (token) =>
      this.#offer?.token === Buffer.from(token).toString() && node.platform.clock.now() < this.#offer.untilMs
        ? this.#offer.times
        : new Uint8Array(0),
    );
  }

  /** Keeps the final times of a token for one election timeout. After a longer outage, clients need the time to reconnect. */
  offer(token: string, times: Iterable<LeaseCheckpoint>): void {
    const writer = new ByteWriter();
    let count = 0;
    for (const { id, index, usedMs } of times) {
      writer.string(String(id));
      writer.varint(index);
      writer.varint(usedMs);
      if (++count === leasesMax) break;
    }
    this.#offer = {
      token,
      untilMs: this.#node.platform.clock.now() + this.#failoverMs,
      times: writer.view(),
    };
  }

  /** Returns the final times of a token, which begins with the id of its node; none if that does not answer soon. */
  fetch(token: string): Promise<LeaseCheckpoint[]> {
    const [leader = ''] = token.split(' ');
    return this.#node.peers
      .callFor(readTimes, leader, method, Buffer.from(token), Math.ceil(this.#failoverMs / 4))
      .catch(() => []);
  }
}

function readTimes(answer: Uint8Array): LeaseCheckpoint[] {
  const times: LeaseCheckpoint[] = [];
  for (const reader = new ByteReader(answer); reader.remaining > 0; )
    times.push({ id: BigInt(reader.string()), index: reader.varint(), usedMs: reader.varint() });
  return times;
}
