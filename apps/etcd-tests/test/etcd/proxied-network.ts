/**
 * A network of TCP proxies on the loopback interface, with one proxy for each pair of sender and receiver. A cut
 * direction delivers nothing, but its connections stay open, as with real packet loss.
 */

import { once } from 'node:events';
import * as net from 'node:net';
import { reservePorts } from '@synod/testing/internal/processes';
import type { MemberPlace } from '../../src/etcd-cluster.js';

/** Maximum number of bytes that a proxy buffers for one direction before it stops reading. */
const heldBytesMax = 16 * 1024 * 1024;

interface Direction {
  readonly flows: Set<Flow>;
  isCut: boolean;
}

/** A network of proxies. */
export class ProxiedNetwork {
  readonly #ids: readonly string[];
  readonly #delayMs: number;
  readonly #directions = new Map<string, Direction>();
  readonly #servers: net.Server[] = [];
  readonly #sockets = new Set<net.Socket>();
  readonly #ports = new Map<string, number>();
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
      for (const to of ids) {
        network.#directions.set(keyOf(from, to), { flows: new Set(), isCut: false });
      }
    }
    for (const from of ids) {
      for (const to of ids.filter((id) => id !== from))
        network.#ports.set(
          keyOf(from, to),
          await network.#listen((near) => network.#connect(from, to, near)),
        );
    }
    return network;
  }

  /** Changes a member's peer address and environment, so that it reaches the others through the proxies. */
  route(place: MemberPlace): MemberPlace {
    const redirects = this.#ids
      .filter((to) => to !== place.name)
      .map((to) => [this.#ownPorts.get(to), String(this.#ports.get(keyOf(place.name, to)))]);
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
    const port = await this.#listen((near) =>
      near.once('data', (head) => {
        const from = this.#senders.get(/^x-peerurls: (\S+)/im.exec(String(head))?.[1] ?? '') ?? to;
        this.#connect(from, to, near);
        near.emit('data', head);
      }),
    );
    const peerUrl = `http://127.0.0.1:${port}`;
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
    const direction = this.#direction(from, to);
    direction.isCut = true;
    for (const flow of direction.flows) flow.hold();
  }

  /** Restores all links. */
  heal(): void {
    for (const direction of this.#directions.values()) {
      direction.isCut = false;
      for (const flow of direction.flows) flow.release();
    }
  }

  close(): void {
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Opens a proxy and returns its port. */
  async #listen(onConnection: (near: net.Socket) => void): Promise<number> {
    const server = net.createServer({ noDelay: true }, (near) => onConnection(near.on('error', () => {})));
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const address = server.address();
    if (address === null || typeof address === 'string')
      throw new Error('a proxy is not listening on a port');
    this.#servers.push(server);
    return address.port;
  }

  #connect(from: string, to: string, near: net.Socket): void {
    const far = net.connect({ host: '127.0.0.1', port: this.#ownPorts.get(to) ?? 0, noDelay: true });
    for (const socket of [near, far]) {
      this.#sockets.add(socket);
      socket.on('error', () => {});
      socket.on('close', () => this.#sockets.delete(socket));
    }
    this.#carry(this.#direction(from, to), near, far);
    this.#carry(this.#direction(to, from), far, near);
  }

  #carry(direction: Direction, source: net.Socket, target: net.Socket): void {
    const flow = new Flow(source, target, this.#delayMs, direction.isCut);
    direction.flows.add(flow);
    target.on('close', () => direction.flows.delete(flow));
  }

  #direction(from: string, to: string): Direction {
    const direction = this.#directions.get(keyOf(from, to));
    if (direction === undefined) throw new Error(`there is no link from ${from} to ${to}`);
    return direction;
  }
}

/** One direction of a connection. Forwards bytes in order after the delay, unless the direction is cut. */
class Flow {
  readonly #target: net.Socket;
  readonly #source: net.Socket;
  readonly #waiting: { readonly at: number; readonly bytes: Buffer | undefined }[] = [];
  #heldBytes = 0;
  #isHeld: boolean;
  #timer: NodeJS.Timeout | undefined;

  constructor(source: net.Socket, target: net.Socket, delayMs: number, isHeld: boolean) {
    this.#source = source;
    this.#target = target;
    this.#isHeld = isHeld;
    const put = (bytes: Buffer | undefined): void => {
      this.#waiting.push({ at: performance.now() + delayMs, bytes });
      this.#heldBytes += bytes?.length ?? 0;
      if (this.#heldBytes > heldBytesMax) source.pause();
      this.#deliver();
    };
    source.on('data', put);
    source.on('end', () => put(undefined));
    source.on('close', () => put(undefined));
    target.on('close', () => {
      clearTimeout(this.#timer);
      source.destroy();
    });
  }

  hold(): void {
    this.#isHeld = true;
  }

  release(): void {
    this.#isHeld = false;
    this.#deliver();
  }

  #deliver(): void {
    if (this.#isHeld || this.#target.destroyed) return;
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      const waitMs = next.at - performance.now();
      if (waitMs > 0.2) {
        clearTimeout(this.#timer);
        this.#timer = setTimeout(() => this.#deliver(), waitMs);
        return;
      }
      this.#waiting.shift();
      if (next.bytes === undefined) this.#target.end();
      else this.#target.write(next.bytes);
      this.#heldBytes -= next.bytes?.length ?? 0;
    }
    if (this.#source.isPaused()) this.#source.resume();
  }
}

function keyOf(from: string, to: string): string {
  return `${from}>${to}`;
}
