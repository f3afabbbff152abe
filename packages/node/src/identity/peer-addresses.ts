/**
 * Keeps copies of a cluster's directories out of the original cluster. A copy has the same epoch and incarnation as its
 * original, so only its address tells them apart. Each node therefore records the address that a peer states in its
 * hello, and accepts another one only if it has learned of the move from its options, its log or a probe.
 */
import type { HelloRefusal, NodeId, PeerHello } from '@synod/core';
import type { Marks } from '../disk/marks.js';
import type { AddressBook } from './address-book.js';

const markName = 'peer-addresses';

/** The addresses of a peer when it was last accepted. They differ if this node reaches it through a proxy. */
type Addresses = readonly [stated: string, configured: string];

/** The addresses with which the peers of one node were accepted. */
export class PeerAddresses {
  readonly #marks: Marks;
  readonly #book: AddressBook;
  readonly #accepted: Map<NodeId, Addresses>;

  constructor(marks: Marks, book: AddressBook) {
    this.#marks = marks;
    this.#book = book;
    // If the mark is damaged, the addresses are recorded again as the peers connect.
    this.#accepted = new Map(marks.getList<[NodeId, Addresses]>(markName));
  }

  /** Returns whether a peer was last accepted with another address. */
  differs(id: NodeId, address: string | undefined): boolean {
    const [stated] = this.#accepted.get(id) ?? [];
    return stated !== undefined && address !== undefined && stated !== withoutScheme(address);
  }

  /** Records the address of a peer that connects, or returns why the peer is refused. */
  admit({ id, address }: PeerHello): HelloRefusal | undefined {
    if (address === undefined) return undefined;
    const candidates = this.#book.candidates(id).map(withoutScheme);
    const [stated, configured = ''] = [withoutScheme(address), candidates[0]];
    const [statedBefore, configuredBefore] = this.#accepted.get(id) ?? [];
    const isExpected = configured !== configuredBefore || candidates.includes(stated);
    if (this.differs(id, address) && !isExpected)
      return {
        code: 'WRONG_ADDRESS',
        reason:
          `${id} is known at ${statedBefore}, not at ${stated}. If it runs on a copy of the directory, stop it. ` +
          `If it has moved, run "synod member add ${id}=${address}", or start it with join`,
      };
    this.#accepted.set(id, [stated, configured]);
    void this.#marks.set(markName, JSON.stringify([...this.#accepted]));
    return undefined;
  }
}

/** Enabling or disabling TLS changes the scheme, but is not a move. */
function withoutScheme(address: string | undefined): string {
  return address?.replace(/^wss?:\/\//, '') ?? '';
}
