/**
 * Keeps copies of a cluster's directories out of the original cluster. A copy has the same epoch and incarnation as its
 * original, so only its address tells them apart. Each node therefore records the address that a peer states in its
 * hello, and accepts another one only if it has learned of the move from its options, its log or a probe.
 */
import type { HelloRefusal, NodeId, PeerHello } from '@synod/core';
import type { Marks } from '../storage-faults/marks.js';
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

  /** Returns why a peer that states an address is refused; `undefined` if it is not. */
  refusal(id: NodeId, address: string | undefined): HelloRefusal | undefined {
    const [statedBefore, configuredBefore] = this.#accepted.get(id) ?? [];
    if (address === undefined || statedBefore === undefined) return undefined;
    const stated = withoutScheme(address);
    const expected = [statedBefore, ...this.#book.candidates(id).map(withoutScheme)];
    if (expected.includes(stated) || withoutScheme(this.#book.configured(id)) !== configuredBefore)
      return undefined;
    return {
      code: 'WRONG_ADDRESS',
      reason:
        `${id} is known at ${statedBefore}, not at ${stated}. If it runs on a copy of the directory, stop it. ` +
        `If it has moved, stop the old process, and start the new one with join or run "synod member add ${id}=${address}"`,
    };
  }

  /** Records the address of a peer that connects, or returns why the peer is refused. */
  admit({ id, address }: PeerHello): HelloRefusal | undefined {
    const refusal = this.refusal(id, address);
    if (address === undefined || refusal !== undefined) return refusal;
    this.#book.met(id, address);
    // An address that was only announced may be that of an older copy, which must not displace the original.
    const isAnnounced =
      this.#book.candidates(id).includes(address) && !this.#book.trusted(id).includes(address);
    if (isAnnounced && this.#accepted.has(id)) return undefined;
    this.#accepted.set(id, [withoutScheme(address), withoutScheme(this.#book.configured(id))]);
    void this.#marks.set(markName, JSON.stringify([...this.#accepted]));
    return undefined;
  }
}

/** Enabling or disabling TLS changes the scheme, but is not a move. */
function withoutScheme(address: string | undefined): string {
  return address?.replace(/^wss?:\/\//, '') ?? '';
}
