/**
 * A network of TCP proxies on the loopback interface, with one proxy for each pair of sender and receiver. A cut
 * direction delivers nothing, but its connections stay open, as with real packet loss.
 */

import { FaultProxy, type ProxiedConnection, reservePorts } from '@synod/testing/internal/processes';
import type { MemberPlace } from '../../src/etcd-cluster.js';

/** A network of proxies. */
export class ProxiedNetwork {
  readonly #ids: readonly string[];
  readonly #delayMs: number;
  readonly #proxies: FaultProxy[] = [];
  /** The node that opened each connection, and the one that accepted it. */
  readonly #ends = new WeakMap<ProxiedConnection, { readonly from: string; readonly to: string }>();
  readonly #cuts = new Set<string>();
  readonly #ports = new Map<string, string>();
  readonly #ownPorts = new Map<string, number>();
  /** The members of etcd by peer URL. */
  readonly #senders = new Map<string, string>();

  private constructor(ids: readonly string[], delayMs: number) {
    this.#ids = ids;
    this.#delayMs = delayMs;
  }

  /**
   * Opens all proxies.
   *
   * @param ids - The nodes.
   * @param delayMs - Delay of every byte between two nodes, in milliseconds.
   */
  static async open(ids: readonly string[], delayMs = 0): Promise<ProxiedNetwork> {
    const network = new ProxiedNetwork(ids, delayMs);
    for (const id of ids) network.#ownPorts.set(id, await reservePorts());
    for (const from of ids) {
      for (const to of ids.filter((id) => id !== from)) {
        const url = await network.#listen(to, (connection) => network.#assign(connection, from, to));
        network.#ports.set(keyOf(from, to), new URL(url).port);
      }
    }
    return network;
  }

  /** Changes a member's peer address and environment, so that it reaches the others through the proxies. */
  route(place: MemberPlace): MemberPlace {
    const redirects = this.#ids
      .filter((to) => to !== place.name)
      .map((to) => [this.#ownPorts.get(to), this.#ports.get(keyOf(place.name, to))]);
    const env = {
      NODE_OPTIONS: `--import ${new URL('./redirected-ports.mjs', import.meta.url)}`,
      SYNOD_REDIRECTS: JSON.stringify(Object.fromEntries(redirects)),
    };
    return { ...place, peerUrl: `http://127.0.0.1:${this.#ownPorts.get(place.name)}`, env };
  }

  /**
   * Like {@link route}, for etcd itself, whose connections cannot be redirected. Its peer URL becomes that of one proxy,
   * which learns the sender from the header `X-PeerURLs`. A connection without that header, such as a forwarded renewal
   * of a lease, counts as one from the receiver to itself.
   */
  async routeEtcd(place: MemberPlace): Promise<MemberPlace> {
    const to = place.name;
    const peerUrl = await this.#listen(to, (connection) => {
      connection.fromClient.onChunk = (head) => {
        connection.fromClient.onChunk = undefined;
        const from = this.#senders.get(/^x-peerurls: (\S+)/im.exec(String(head))?.[1] ?? '') ?? to;
        this.#assign(connection, from, to);
      };
    });
    this.#senders.set(peerUrl, to);
    return { ...place, peerUrl, peerListenUrl: `http://127.0.0.1:${this.#ownPorts.get(to)}` };
  }

  /** Cuts both directions between each of some nodes and each of others. */
  separate(some: readonly string[], others: readonly string[]): void {
    for (const one of some) {
      for (const other of others) {
        this.cut(one, other);
        this.cut(other, one);
      }
    }
  }

  /** Holds back everything that one node sends to another from now on. */
  cut(from: string, to: string): void {
    if (!this.#ids.includes(from) || !this.#ids.includes(to))
      throw new Error(`there is no link from ${from} to ${to}`);
    this.#cuts.add(keyOf(from, to));
    this.#applyCuts();
  }

  /** Restores all links. */
  heal(): void {
    this.#cuts.clear();
    this.#applyCuts();
  }

  close(): void {
    for (const proxy of this.#proxies) proxy.close();
  }

  /** Opens a proxy in front of a node, and returns its URL. */
  async #listen(to: string, onConnection: (connection: ProxiedConnection) => void): Promise<string> {
    const proxy = await FaultProxy.start(`http://127.0.0.1:${this.#ownPorts.get(to)}`, { onConnection });
    this.#proxies.push(proxy);
    return proxy.url;
  }

  #assign(connection: ProxiedConnection, from: string, to: string): void {
    connection.fromClient.delayMs = this.#delayMs;
    connection.fromServer.delayMs = this.#delayMs;
    this.#ends.set(connection, { from, to });
    this.#applyCuts();
  }

  #applyCuts(): void {
    for (const connection of this.#proxies.flatMap((proxy) => proxy.connections)) {
      const ends = this.#ends.get(connection);
      if (ends === undefined) continue;
      connection.fromClient.setHeld(this.#cuts.has(keyOf(ends.from, ends.to)));
      connection.fromServer.setHeld(this.#cuts.has(keyOf(ends.to, ends.from)));
    }
  }
}

function keyOf(from: string, to: string): string {
  return `${from}>${to}`;
}
