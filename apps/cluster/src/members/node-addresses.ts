/**
 * Addresses of the nodes. Once any member has been added or replaced, the log contains the addresses of all members.
 * The command line has precedence, so that an operator can move a node to another address.
 */
import type { LogIndex, Membership, NodeId, PeerAddress } from '@synod/core';

/** Known addresses of one node. */
export interface NodeUrls {
  /** URL for peers, such as `ws://10.0.0.4:8751`. */
  readonly peer?: string;
  /** URL for clients, such as `http://10.0.0.4:8701`. */
  readonly client?: string;
}

/**
 * Encodes addresses as the log stores them with a member.
 *
 * @param urls - The addresses.
 * @returns `undefined` when there are none.
 */
export function writeAddress({ peer, client }: NodeUrls): string | undefined {
  const urls = [peer, client].filter((url) => url !== undefined);
  return urls.length === 0 ? undefined : urls.join(' ');
}

/**
 * Decodes addresses that {@link writeAddress} has encoded.
 *
 * @param address - The text from the log.
 */
export function readAddress(address: string | undefined): NodeUrls {
  const urls = address?.split(' ') ?? [];
  const peer = urls.find((url) => /^wss?:/.test(url));
  const client = urls.find((url) => /^https?:/.test(url));
  return { ...(peer === undefined ? {} : { peer }), ...(client === undefined ? {} : { client }) };
}

/** Addresses that a node received from the cluster when it joined. */
export interface AddressesAtJoin {
  /** Log index of the membership at that time. */
  readonly index: LogIndex;
  /** The addresses. */
  readonly urls: ReadonlyMap<NodeId, NodeUrls>;
}

/** Addresses of all nodes that this one knows. */
export class NodeAddresses {
  readonly #scheme: 'ws' | 'wss';
  readonly #configured: ReadonlyMap<NodeId, NodeUrls>;
  readonly #atJoin: AddressesAtJoin;
  #membership: Membership | undefined;
  #index = 0;

  /**
   * @param scheme - URL scheme of peer addresses. Addresses with the other scheme are ignored, because they date from
   * before TLS was enabled or disabled.
   * @param configured - Addresses from the command line. They have precedence.
   * @param addressesAtJoin - Addresses received at the join. Used while they are newer than the local log.
   */
  constructor(
    scheme: 'ws' | 'wss',
    configured: ReadonlyMap<NodeId, NodeUrls>,
    addressesAtJoin: AddressesAtJoin = { index: 0, urls: new Map() },
  ) {
    this.#scheme = scheme;
    this.#configured = configured;
    this.#atJoin = addressesAtJoin;
  }

  /**
   * Updates the members.
   *
   * @param membership - The current members.
   */
  setMembership(membership: Membership, index: LogIndex): void {
    this.#membership = membership;
    this.#index = index;
  }

  /** Returns the addresses of one node. */
  of(id: NodeId): NodeUrls {
    const member = this.#membership?.members.find((each) => each.id === id);
    const logged = this.#usable(readAddress(member?.address));
    const addressesAtJoin = this.#usable(this.#atJoin.urls.get(id) ?? {});
    const [older, newer] =
      this.#index > this.#atJoin.index ? [addressesAtJoin, logged] : [logged, addressesAtJoin];
    return { ...older, ...newer, ...this.#configured.get(id) };
  }

  /**
   * Returns the peers to connect to. These are the members, including voters that are leaving. If this node is not a
   * member, all known nodes are returned.
   */
  peers(self: NodeId): readonly PeerAddress[] {
    const members = this.#membership?.members.map(({ id }) => id) ?? [];
    const leaving = this.#membership?.outgoingVoters ?? [];
    const known = members.includes(self)
      ? leaving
      : [...this.#configured.keys(), ...this.#atJoin.urls.keys(), ...leaving];
    return [...new Set([...members, ...known])].flatMap((id) => {
      const { peer } = this.of(id);
      return peer === undefined ? [] : [{ id, address: peer }];
    });
  }

  #usable(urls: NodeUrls): NodeUrls {
    if (urls.peer === undefined || urls.peer.startsWith(`${this.#scheme}:`)) return urls;
    return urls.client === undefined ? {} : { client: urls.client };
  }
}
