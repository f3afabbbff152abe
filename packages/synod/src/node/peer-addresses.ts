/**
 * Addresses of the other nodes. Once any node has joined, the log contains the addresses of all members, so a node
 * finds all others after a restart. The option `peers` has precedence, so that a node can move to a new address.
 */

import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock, LogIndex, Membership, NodeId, PeerAddress } from '@synod/core';

/** Members with their addresses. */
export interface KnownMembers {
  /** Log index of the membership entry. */
  readonly index: LogIndex;
  /** The members. */
  readonly members: readonly { readonly id: NodeId; readonly address?: string | undefined }[];
}

/** What a node receives when it joins. */
export interface JoinedMembers extends KnownMembers {
  /** Founding members of the cluster. */
  readonly founders: readonly NodeId[];
}

/** Functions that {@link PeerAddresses} calls. */
export interface AddressUsers {
  /** Replaces the peers of the transport. */
  connect(peers: readonly PeerAddress[]): void;
  /** Saves the members for the next start. */
  save(known: KnownMembers): void;
}

/** Time for which removed members stay connected, so that they learn of their removal, in milliseconds. */
const removalDelayMs = 5000;

/** Addresses of all nodes that this one knows. Keeps the transport connected to the members. */
export class PeerAddresses {
  readonly #self: NodeId;
  readonly #configured: ReadonlyMap<NodeId, string>;
  readonly #users: AddressUsers;
  readonly #clock: Clock;
  #membership: Membership | undefined;
  #index: LogIndex = 0;
  /** Members that were saved before the last restart, or received in response to the join request. */
  #received: KnownMembers | undefined;
  #connected: readonly PeerAddress[] = [];
  /** Cancels the disconnection of removed members. */
  #cancel: (() => void) | undefined;
  #isClosed = false;

  /**
   * @param configured - Addresses from the options, including this node's own address if known.
   * @param users - Transport and file.
   */
  constructor(self: NodeId, configured: Readonly<Record<NodeId, string>>, users: AddressUsers, clock: Clock) {
    this.#self = self;
    this.#configured = new Map(Object.entries(configured));
    this.#users = users;
    this.#clock = clock;
  }

  /**
   * Whether this node's address in the log differs from its configured address. If so, the other nodes cannot reach
   * this node.
   */
  get hasMoved(): boolean {
    const logged = this.#membership?.members.find(({ id }) => id === this.#self)?.address;
    return logged !== undefined && logged !== this.#configured.get(this.#self);
  }

  /** Returns the address of a node, if it is known. */
  of(id: NodeId): string | undefined {
    const logged = this.#membership?.members.find((member) => member.id === id)?.address;
    const received = this.#received?.members.find((member) => member.id === id)?.address;
    return this.#configured.get(id) ?? (this.#isLogNewest ? (logged ?? received) : (received ?? logged));
  }

  /** Connects to members that were learned from the address file or a join response instead of the log. */
  receive(known: KnownMembers): void {
    this.#received = known;
    this.#update();
  }

  /** Connects to the members in the log, and disconnects removed ones after a delay. */
  setMembership(membership: Membership, index: LogIndex): void {
    this.#membership = membership;
    this.#index = index;
    this.#update();
  }

  /** Stops the timer and prevents it from being restarted. */
  close(): void {
    this.#isClosed = true;
    this.#cancel?.();
  }

  #update(): void {
    const peers = this.#peers();
    const leaving = this.#connected.filter((peer) => !peers.some(({ id }) => id === peer.id));
    this.#connected = [...peers, ...leaving];
    this.#users.connect(this.#connected);
    const members = [{ id: this.#self, address: this.of(this.#self) }, ...peers];
    if (peers.length > 0)
      this.#users.save({ index: Math.max(this.#index, this.#received?.index ?? 0), members });
    this.#cancel?.();
    this.#cancel =
      leaving.length === 0 || this.#isClosed
        ? undefined
        : this.#clock.after(removalDelayMs, () => {
            this.#connected = this.#peers();
            this.#users.connect(this.#connected);
          });
  }

  get #isLogNewest(): boolean {
    return this.#index >= (this.#received?.index ?? 0);
  }

  /**
   * Returns the peers to connect to: the members in the log. While the log is out of date or does not list this node,
   * also includes the nodes that are known from other sources.
   */
  #peers(): readonly PeerAddress[] {
    const { members = [], outgoingVoters = [] } = this.#membership ?? {};
    const ids = [...members.map(({ id }) => id), ...outgoingVoters];
    const isMember = ids.includes(this.#self);
    const received = isMember && this.#isLogNewest ? [] : (this.#received?.members ?? []);
    const known = [...(isMember ? [] : this.#configured.keys()), ...received.map(({ id }) => id)];
    const scheme = this.#configured.get(this.#self)?.split('//')[0];
    return [...new Set([...ids, ...known])].flatMap((id) => {
      const address = this.of(id);
      // After TLS was enabled or disabled, addresses in the log can still have the old scheme (`ws:` or `wss:`).
      const isUsable = address !== undefined && (scheme === undefined || address.startsWith(`${scheme}//`));
      return isUsable && id !== this.#self ? [{ id, address }] : [];
    });
  }
}

/**
 * Keeps the addresses of the members in a file beside the log. A node may stop before it learns that the entry with the
 * addresses is committed. Without this file, the node could not find the other nodes after a restart.
 */
export class AddressFile {
  readonly #path: string;
  #text = '';
  #isWriting = false;
  #isEnabled = false;

  /** @param directory - The data directory of the node. */
  constructor(directory: string) {
    this.#path = join(directory, 'members.json');
  }

  /** Returns the saved members; `undefined` if there are none, or the file is damaged. */
  async read(): Promise<KnownMembers | undefined> {
    try {
      const known = JSON.parse(await readFile(this.#path, 'utf8')) as KnownMembers;
      return Array.isArray(known.members) && typeof known.index === 'number' ? known : undefined;
    } catch {
      return undefined;
    }
  }

  /** Saves the members in the background. A failed write does not affect the running node, and is retried later. */
  save(known: KnownMembers): void {
    const text = JSON.stringify(known);
    if (text === this.#text) return;
    this.#text = text;
    if (this.#isEnabled && !this.#isWriting) void this.#write();
  }

  /**
   * Enables writing. Nothing is written before this call, so that a node that fails its startup checks does not
   * overwrite the saved addresses.
   */
  async enable(): Promise<void> {
    this.#isEnabled = true;
    await this.#write();
  }

  async #write(): Promise<void> {
    this.#isWriting = true;
    try {
      for (let written = ''; written !== this.#text; ) {
        written = this.#text;
        await writeFile(`${this.#path}.new`, written, { flush: true });
        await rename(`${this.#path}.new`, this.#path);
      }
    } catch {
      this.#text = '';
    }
    this.#isWriting = false;
  }
}
