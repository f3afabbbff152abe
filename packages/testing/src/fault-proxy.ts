/** A TCP proxy that drops, holds back, delays and damages data, and resets connections. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

/** A connection through a proxy. */
export interface ProxiedConnection {
  /** The port from which the client has connected. */
  readonly clientPort: number | undefined;
  readonly fromClient: Flow;
  readonly fromServer: Flow;
}

/** Options of {@link FaultProxy.start}. */
export interface FaultProxyOptions {
  /** The port on which the proxy listens. Default: a free one. */
  readonly port?: number | undefined;
  /** Sets the faults of each new connection, before it carries any data. */
  readonly onConnection?: ((connection: ProxiedConnection) => void) | undefined;
}

type Direction = 'fromClient' | 'fromServer' | 'both';

/** A proxy in front of one server. Its methods affect only the open connections, unless they say otherwise. */
export class FaultProxy {
  /** The server's URL, with the address of the proxy. */
  url = '';
  /** Number of connections so far, including closed ones. */
  accepted = 0;
  readonly #listener = createServer({ noDelay: true });
  readonly #open = new Map<ProxiedConnection, { readonly client: Socket; readonly server: Socket }>();
  #droppedUntilReset: Direction | undefined;

  private constructor() {}

  /** Starts a proxy on the loopback interface for the server at `url`, which need not be running yet. */
  static async start(url: string, { port = 0, onConnection }: FaultProxyOptions = {}): Promise<FaultProxy> {
    const target = new URL(url);
    const proxy = new FaultProxy();
    proxy.#listener.on('connection', (client) => {
      const connection = proxy.#connect(client, target);
      onConnection?.(connection);
    });
    await once(proxy.#listener.listen(port, '127.0.0.1'), 'listening');
    proxy.url = `${target.protocol}//127.0.0.1:${(proxy.#listener.address() as AddressInfo).port}`;
    return proxy;
  }

  /** The connections of which at least one side is open. */
  get connections(): readonly ProxiedConnection[] {
    return [...this.#open.keys()];
  }

  /** Returns the flows of all connections in a direction. */
  flows(direction: Direction): Flow[] {
    return this.connections.flatMap((connection) => flowsOf(connection, direction));
  }

  /** Discards all further data, without closing a connection. */
  drop(direction: Direction): void {
    for (const flow of this.flows(direction)) flow.isDropped = true;
  }

  /** Like {@link drop}, but also for new connections. */
  dropUntilReset(direction: Direction): void {
    this.#droppedUntilReset = direction;
    this.drop(direction);
  }

  /** Stops reading, so that data accumulates at the sender. */
  hold(direction: Direction): void {
    for (const flow of this.flows(direction)) flow.setHeld(true);
  }

  /** Delivers what was held back, and reads again. */
  release(): void {
    for (const flow of this.flows('both')) flow.setHeld(false);
  }

  /** Resets all open connections. Also ends `dropUntilReset`, so that new connections work again. */
  reset(): void {
    this.#droppedUntilReset = undefined;
    for (const { client, server } of this.#open.values()) {
      // A socket that is shutting down cannot send a reset.
      if (client.writable) client.resetAndDestroy();
      else client.destroy();
      server.destroy();
    }
  }

  /** Stops listening, and closes all connections. */
  close(): void {
    this.#listener.close();
    for (const { client, server } of this.#open.values()) {
      client.destroy();
      server.destroy();
    }
  }

  #connect(client: Socket, target: URL): ProxiedConnection {
    const server = connect({ host: target.hostname, port: Number(target.port), noDelay: true });
    const connection = {
      clientPort: client.remotePort,
      fromClient: new Flow(client, server),
      fromServer: new Flow(server, client),
    };
    this.accepted++;
    this.#open.set(connection, { client, server });
    for (const socket of [client, server]) {
      socket.on('close', () => {
        if (client.destroyed && server.destroyed) this.#open.delete(connection);
      });
    }
    if (this.#droppedUntilReset !== undefined) this.drop(this.#droppedUntilReset);
    return connection;
  }
}

/** One direction of a connection. Faults never reorder its data. A close is delayed, held or dropped like data. */
class Flow {
  /** Whether further data is discarded. */
  isDropped = false;
  /** Delay of each further chunk, in milliseconds. */
  delayMs = 0;
  /** The rate at which data is read and forwarded. Default: no limit. */
  bytesPerMs: number | undefined;
  /** Called with each chunk before faults apply to it. It may modify the bytes, or change the faults of this flow. */
  onChunk: ((chunk: Buffer) => void) | undefined;
  readonly #source: Socket;
  readonly #target: Socket;
  readonly #waiting: { readonly dueMs: number; readonly chunk: Buffer | 'end' }[] = [];
  #isHeld = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(source: Socket, target: Socket) {
    this.#source = source;
    this.#target = target;
    source.on('data', (chunk: Buffer) => {
      this.onChunk?.(chunk);
      this.#put(chunk);
    });
    source.on('error', () => {});
    source.on('close', () => this.#put('end'));
    target.on('close', () => clearTimeout(this.#timer));
  }

  /** While a flow is held, it neither reads nor delivers. Nothing is lost. */
  setHeld(isHeld: boolean): void {
    this.#isHeld = isHeld;
    if (isHeld) this.#source.pause();
    else this.#deliver();
  }

  #put(chunk: Buffer | 'end'): void {
    if (this.isDropped || this.#target.destroyed) return;
    let dueMs = performance.now() + this.delayMs;
    if (this.bytesPerMs !== undefined && chunk !== 'end') {
      dueMs += chunk.length / this.bytesPerMs;
      this.#source.pause();
    }
    this.#waiting.push({ dueMs, chunk });
    this.#deliver();
  }

  #deliver(): void {
    clearTimeout(this.#timer);
    if (this.#isHeld) return;
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      const waitMs = next.dueMs - performance.now();
      // A timer takes at least a millisecond, so a much shorter wait is left out.
      if (waitMs > 0.2) {
        this.#timer = setTimeout(() => this.#deliver(), waitMs);
        return;
      }
      this.#waiting.shift();
      if (next.chunk === 'end') this.#target.destroySoon();
      else this.#target.write(next.chunk);
    }
    this.#source.resume();
  }
}

function flowsOf(connection: ProxiedConnection, direction: Direction): Flow[] {
  return direction === 'both' ? [connection.fromClient, connection.fromServer] : [connection[direction]];
}
