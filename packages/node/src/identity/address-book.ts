/**
 * Addresses of the nodes. Once the members have changed, the log contains the addresses of all members. A node also
 * saves them beside the log, because it may stop before it has received that entry. Configured addresses have
 * precedence, so that an operator can move a node.
 */
import type { EngineKind, LogIndex, Membership, NodeId, PeerAddress } from '@synod/core';
import {
  type KnownMembers,
  memberFields,
  type NodeUrls,
  readAddress,
  type SavedMembers,
} from '../contracts/addresses.js';
import type { Platform } from '../contracts/platform.js';
import type { NodeOptions } from '../node-options.js';

interface KnownPeer {
  readonly id: NodeId;
  readonly address: string | undefined;
}

/** Time for which removed members stay connected, so that they learn of their removal, in milliseconds. */
const removalDelayMs = 5000;
/** Maximum number of nodes that are known only from their probes. */
const introducedMax = 64;

/** Addresses of all nodes that this one knows. Keeps the transport connected to the members. */
export class AddressBook {
  readonly #id: NodeId;
  readonly #engine: EngineKind;
  readonly #platform: Platform;
  readonly #configured: ReadonlyMap<NodeId, NodeUrls>;
  /** `ws:` or `wss:`. Addresses with the other scheme date from before TLS was enabled or disabled. */
  readonly #scheme: string | undefined;
  readonly #joins: boolean;
  #membership: Membership | undefined;
  #index: LogIndex = 0;
  /** Members that were saved before the last restart, given for the first start, or received at the join. */
  #known: KnownMembers;
  /** Addresses that nodes have reported for themselves; see `probes.ts`. They are not saved. */
  readonly #introduced = new Map<NodeId, string>();
  #connected: readonly PeerAddress[] = [];
  /** The results of `others` and `own` since the last change. The monitoring asks for them every second. */
  #derived: { others?: readonly KnownPeer[]; own?: NodeUrls } = {};
  /** Cancels the disconnection of removed members. */
  #cancel: (() => void) | undefined;
  /** Set once saving is allowed. */
  #founders: readonly NodeId[] | undefined;
  #savedText: string;
  #saving = Promise.resolve();
  #isClosed = false;

  constructor(
    { id, addresses = {}, initialMembers, join, platform }: NodeOptions<unknown>,
    engine: EngineKind,
  ) {
    const { network } = platform;
    this.#id = id;
    this.#engine = engine;
    this.#platform = platform;
    this.#joins = join !== undefined;
    this.#configured = new Map(Object.entries(addresses));
    this.#scheme = (addresses[id]?.peer ?? network?.address)?.split('//')[0];
    this.#known = network?.savedMembers ?? initialMembers ?? { index: 0, members: [] };
    this.#savedText = JSON.stringify(network?.savedMembers) ?? '';
    this.#update();
  }

  /** The addresses under which others reach this node. */
  get own(): NodeUrls {
    const { network } = this.#platform;
    this.#derived.own ??= this.of(this.#id);
    return { ...(network === undefined ? {} : { peer: network.address }), ...this.#derived.own };
  }

  /**
   * The addresses that this node reports in its probes. An address that is only in its options is not reported, unless the
   * node joins: a copy of a directory that is started elsewhere must not attract the members of the original cluster.
   */
  get announced(): NodeUrls {
    const { own } = this;
    return this.#joins || this.#logged(this.#id).peer === own.peer ? own : {};
  }

  /** Log index of the newest membership that was learned from another source than the log. */
  get knownIndex(): LogIndex {
    return this.#known.index;
  }

  /** Whether the cluster has other addresses of this node than the configured ones, and so cannot reach it. */
  get hasMoved(): boolean {
    const own = this.of(this.#id);
    const { peer = own.peer, client = own.client } = this.#learned(this.#id);
    return peer !== own.peer || client !== own.client;
  }

  /** Returns the addresses under which a node is reached, which can be this node. */
  urlsOf(id: NodeId): NodeUrls {
    return id === this.#id ? this.own : this.of(id);
  }

  /** Returns the configured or learned addresses of a node. */
  of(id: NodeId): NodeUrls {
    return { ...this.#learned(id), ...this.#configured.get(id) };
  }

  /** Returns the peer addresses of a node from all sources, of which only one is used to connect. */
  candidates(id: NodeId): readonly [configured: string | undefined, ...others: (string | undefined)[]] {
    return [this.#configured.get(id)?.peer, this.#learned(id).peer, this.#introduced.get(id)];
  }

  /**
   * Returns the peers to connect to: the members in the log, including voters that are leaving. While the log is out of
   * date or does not list this node, also the nodes that are known from other sources.
   */
  others(): readonly KnownPeer[] {
    this.#derived.others ??= this.#findOthers();
    return this.#derived.others;
  }

  #findOthers(): readonly KnownPeer[] {
    const { members = [], outgoingVoters = [] } = this.#membership ?? {};
    const ids = [...members.map(({ id }) => id), ...outgoingVoters];
    const isMember = ids.includes(this.#id);
    if (!isMember) ids.push(...this.#configured.keys());
    if (!isMember || !this.#isLogNewest) ids.push(...this.#known.members.map(({ id }) => id));
    return [...new Set(ids)].filter((id) => id !== this.#id).map((id) => ({ id, address: this.of(id).peer }));
  }

  /** Connects to the members that a join request has returned. */
  receive(known: KnownMembers): void {
    this.#known = known;
    this.#update();
  }

  /** Connects to a node at the address that it has reported, unless another address is configured for it. */
  introduce(id: NodeId, { peer: address }: NodeUrls): void {
    if (id === this.#id || address?.startsWith(this.#scheme ?? '') !== true) return;
    if (this.#introduced.size >= introducedMax) this.#introduced.clear();
    this.#introduced.set(id, address);
    this.#update();
  }

  /** Forgets the introductions of the nodes that are not needed. */
  keepIntroduced(isNeeded: (id: NodeId) => boolean): void {
    if (this.#introduced.size === 0) return;
    const unneeded = [...this.#introduced.keys()].filter((id) => !isNeeded(id));
    for (const id of unneeded) this.#introduced.delete(id);
    if (unneeded.length > 0) this.#update();
  }

  /** Connects to the members in the log, and disconnects removed ones after a delay. */
  setMembership(membership: Membership, index: LogIndex): void {
    this.#membership = membership;
    this.#index = index;
    this.#update();
  }

  /** Saves the members now and after each change. */
  startSaving(founders: readonly NodeId[]): void {
    this.#founders = founders;
    this.#save();
  }

  /** Stops the timer, and resolves when no write is in progress. */
  close(): Promise<void> {
    this.#isClosed = true;
    this.#cancel?.();
    return this.#saving;
  }

  get #isLogNewest(): boolean {
    return this.#index >= this.#known.index;
  }

  #logged(id: NodeId): NodeUrls {
    return readAddress(this.#membership?.members.find((member) => member.id === id)?.address);
  }

  #learned(id: NodeId): NodeUrls {
    const logged = this.#logged(id);
    const member = this.#known.members.find((each) => each.id === id);
    const known = readAddress(`${member?.address} ${member?.clientUrl}`);
    const [older, newer] = (this.#isLogNewest ? [known, logged] : [logged, known]).map(({ peer, ...rest }) =>
      peer?.startsWith(this.#scheme ?? '') === true ? { peer, ...rest } : rest,
    );
    return { ...older, ...newer };
  }

  #update(): void {
    this.#derived = {};
    const { network, clock } = this.#platform;
    if (network === undefined || this.#isClosed) return;
    const addresses = new Map([
      ...this.others().map(({ id, address }) => [id, address] as const),
      ...[...this.#introduced].map(
        ([id, address]) => [id, this.#configured.get(id)?.peer ?? address] as const,
      ),
    ]);
    const peers = [...addresses].flatMap(([id, address]) => (address === undefined ? [] : [{ id, address }]));
    const leaving = this.#connected.filter((peer) => !peers.some(({ id }) => id === peer.id));
    const connect = (connected: readonly PeerAddress[]) => {
      this.#connected = connected;
      network.updatePeers(connected);
    };
    connect([...peers, ...leaving]);
    this.#cancel?.();
    this.#cancel = leaving.length === 0 ? undefined : clock.after(removalDelayMs, () => connect(peers));
    this.#save();
  }

  /** Saves in the background. A failed write does not affect the running node, and is repeated at the next change. */
  #save(): void {
    const { network, transport } = this.#platform;
    if (network === undefined || this.#founders === undefined || this.#isClosed) return;
    const saved: SavedMembers = {
      id: this.#id,
      cluster: transport.clusterId ?? '',
      engine: this.#engine,
      founders: this.#founders,
      index: Math.max(this.#index, this.#known.index),
      members: [{ id: this.#id }, ...this.others()].map(({ id }) => ({ id, ...memberFields(this.of(id)) })),
    };
    const text = JSON.stringify(saved);
    if (text === this.#savedText) return;
    this.#savedText = text;
    this.#saving = this.#saving
      .then(() => network.saveMembers(saved))
      .catch(() => {
        this.#savedText = '';
      });
  }
}
