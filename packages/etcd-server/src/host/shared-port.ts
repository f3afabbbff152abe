/** The port through which the processes of `embedShared` reach their node. It serves gRPC to those that prove its secret. */
import type { AddressInfo, Server, Socket } from 'node:net';
import { isSynodError } from '@synod/core';
import type { StoreSettings } from '@synod/node';
import { storeMark } from '@synod/node/internal';
import type { OpenStore } from '../etcd-server.js';
import { until } from '../http/http-server.js';
import { listenOn } from '../http/listeners.js';
import type { StoreObserver } from '../observing/store-observer.js';
import { deferredServices } from '../services/call-gate.js';
import { sizeLimits } from '../settings.js';
import { ClientProtocols } from '../wire/client-protocols.js';
import { whenCaughtUp } from './client-port.js';
import { publishAccess, type SharedAccess, sharedHost, verifyClient } from './shared-access.js';

/** Limits of the connections that have not proved the secret. Above `countMax`, a new one replaces the oldest. */
const unproven = { countMax: 64, timeoutMs: 10_000 };
/** Time for the clients to disconnect, and then again for the calls in flight, in milliseconds. */
const drainMs = 1000;
/** Name of a mark that exists only for a moment. Writing it makes the storage release a part of its reserved space. */
const roomMark = 'making-room';
/** Attempts to write the file on a full disk. The storage may refill its reserve before the released space is used. */
const publishAttemptsMax = 10;

/** Listens on a loopback port that the system chooses, and publishes it in the data directory. */
export class SharedPort {
  readonly #node: OpenStore['node'];
  readonly #protocols: ClientProtocols;
  readonly #sockets = new Set<Socket>();
  readonly #unproven = new Set<Socket>();
  /** Number of connections with calls in flight. */
  #busy = 0;
  #server: Server | undefined;

  constructor({ node, server }: OpenStore, settings: StoreSettings, observer: StoreObserver) {
    this.#node = node;
    this.#protocols = new ClientProtocols({
      services: deferredServices(() => server, observer.calls.intercept),
      started: whenCaughtUp(node),
      isServing: () => true,
      messageBytesMax: sizeLimits(settings.requestBytesMax).messageBytesMax,
      onActivity: () => {
        this.#busy++;
        return () => void this.#busy--;
      },
      onRefusal: observer.callers.failed,
      onCall: observer.calls.onCall,
      onStreamed: observer.calls.onStreamed,
    });
  }

  /**
   * Starts listening. The node must hold the lock of `directory`.
   *
   * @throws SynodError when no port is free, or the directory cannot be written.
   */
  async listen(directory: string): Promise<void> {
    let access: Promise<SharedAccess> | undefined;
    this.#server = await listenOn(
      { host: sharedHost, port: 0 },
      (socket) => void this.#accept(socket, access),
    );
    access = this.#publish(directory, (this.#server.address() as AddressInfo).port);
    await access;
  }

  /** Asks the clients to disconnect, and completes the calls in flight. */
  async drain(): Promise<void> {
    this.#stopListening();
    this.#protocols.drain();
    await until(() => this.#sockets.size === 0, drainMs);
    await until(() => this.#busy === 0, drainMs);
  }

  /** Closes all connections. */
  async close(): Promise<void> {
    this.#stopListening();
    this.#protocols.close();
    await until(() => this.#sockets.size === 0, drainMs);
  }

  /** The first start needs space for the file, and a full disk must not keep the application from deleting data. */
  async #publish(directory: string, port: number): Promise<SharedAccess> {
    const { storage } = this.#node.platform;
    for (let attempt = 1; ; attempt++) {
      try {
        if (attempt > 1) for (const text of ['true', undefined]) await storeMark(storage, roomMark, text);
        return await publishAccess(directory, port);
      } catch (error) {
        const isFull = isSynodError(error) && ['ENOSPC', 'EDQUOT'].includes(Object(error.cause).code);
        if (!isFull || attempt === publishAttemptsMax) throw error;
      }
    }
  }

  #stopListening(): void {
    this.#server?.close();
    for (const socket of this.#unproven) socket.destroy();
  }

  async #accept(socket: Socket, published: Promise<SharedAccess> | undefined): Promise<void> {
    const [oldest] = this.#unproven;
    if (oldest !== undefined && this.#unproven.size >= unproven.countMax)
      this.#unproven.delete(oldest.destroy());
    this.#unproven.add(socket);
    this.#sockets.add(socket.on('error', () => {}).on('close', () => this.#sockets.delete(socket)));
    const timer = setTimeout(() => socket.destroy(), unproven.timeoutMs);
    const access = await published?.catch(() => undefined);
    const isProven = access !== undefined && (await verifyClient(socket, access));
    clearTimeout(timer);
    this.#unproven.delete(socket);
    if (isProven) await this.#protocols.accept(socket);
    else socket.destroy();
  }
}
