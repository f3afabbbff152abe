/**
 * `http2.connect` and `net.connect` on the simulated network. Replacing these functions, rather than the client's gRPC
 * channel, lets more real code run: the channel's reconnection and detection of silent connections, and the TCP probes
 * of a node's diagnosis.
 */
import { EventEmitter } from 'node:events';
import http2 from 'node:http2';
import net from 'node:net';
import { type ClientEnd, clientPort, type PortCall, type SimulatedPort } from './client-port.js';
import type { Deployment } from './deployment.js';
import { type Globals, realIoError } from './globals.js';
import type { Host, Process } from './host.js';

/** Sends a packet. `arrive` runs on delivery, even if the receiving process is paused or has ended. */
type Wire = (arrive: () => void) => void;

/** Bounds of the time after which TCP sends a packet again, in milliseconds. */
const retransmission = { firstMs: 200, lastMs: 3200 };

/** Replaces `http2.connect` and `net.connect` for simulated processes. */
export function replaceSockets(globals: Globals, deployment: Deployment): void {
  const resolve = (name: string, port: number) => {
    const host = deployment.resolve(name, port);
    if (host === undefined) throw realIoError(`a connection to ${name}:${port}`);
    return host;
  };
  globals.replace(
    http2,
    'connect',
    (client, origin: string) =>
      new Session(deployment, client, resolve(new URL(origin).hostname, clientPort)),
  );
  globals.replace(net, 'connect', (client, { host, port }: { host: string; port: number }) =>
    probe(deployment, client, resolve(host, port), port),
  );
}

/** Returns one direction of a TCP connection. Packets stay in order; a partition delays them, but loses none. */
function wire({ world, network }: Deployment, from: Host, to: Host): Wire {
  const packets: (() => void)[] = [];
  const send = (retryMs: number) => {
    if (network.isCut(from.id, to.id))
      return world.after(retryMs * 1000, () => send(Math.min(2 * retryMs, retransmission.lastMs)));
    world.after(network.random.integer(50, 2 * network.pace.delayUs), () => {
      for (const arrive of packets.splice(0)) arrive();
      world.pass();
    });
  };
  return (arrive) => packets.push(arrive) === 1 && send(retransmission.firstMs);
}

function socketError(code: string): Error {
  return Object.assign(new Error(`connect ${code}`), { code });
}

/** The part of `ClientHttp2Session` that the client uses. */
class Session extends EventEmitter {
  readonly socket = { bytesRead: 0 };
  closed = false;
  destroyed = false;
  readonly #client: Process;
  readonly #server: Host;
  readonly #up: Wire;
  readonly #down: Wire;
  readonly #end: ClientEnd;
  /** The port that has accepted the connection. */
  #port: SimulatedPort | undefined;
  #lastId = 1;
  #lastAcceptedId = 0;

  constructor(deployment: Deployment, client: Process, server: Host) {
    super();
    this.#client = client;
    this.#server = server;
    this.#up = wire(deployment, client.host, server);
    this.#down = wire(deployment, server, client.host);
    this.#end = {
      address: client.host.id,
      calls: new Map(),
      reset: () => this.#fail('ECONNRESET'),
      goAway: () => {
        const lastId = this.#lastAcceptedId;
        this.toClient(() => {
          this.closed = true;
          this.emit('goaway', 0, lastId);
        });
      },
    };
    client.atExit.add(this.#hangUp);
    this.#up(() => this.#accept());
  }

  request(headers: Record<string, string>): Stream {
    this.#lastId += 2;
    const stream = new Stream(this, this.#lastId);
    this.#toServer((port) => {
      if (port.state === 'draining') return stream.refuse();
      this.#lastAcceptedId = stream.id;
      port.start(this.#end, { id: stream.id, headers, ...stream.serverEnd });
    });
    return stream;
  }

  destroy(): void {
    if (this.#client.atExit.delete(this.#hangUp)) this.#hangUp();
    this.destroyed = true;
  }

  unref(): void {}

  setLocalWindowSize(): void {}

  /** Sends something to the server's end of a stream. */
  toCall(id: number, run: (call: PortCall) => void): void {
    this.#toServer(() => {
      const call = this.#end.calls.get(id);
      if (call !== undefined) run(call);
    });
  }

  toClient(run: () => void): void {
    const receive = () => {
      this.socket.bytesRead++;
      if (!this.destroyed) run();
    };
    this.#down(() => this.#client.isAlive && this.#client.host.later(0, receive));
  }

  #toServer(run: (port: SimulatedPort) => void): void {
    this.#up(() => {
      const port = this.#port;
      if (port === undefined || port.state === 'closed') this.#fail('ECONNRESET');
      else this.#server.later(0, () => port.state === 'closed' || run(port));
    });
  }

  /** Accepts the connection as the kernel would. The server sends its HTTP/2 settings once its store has started. */
  #accept(): void {
    const port = this.#server.current?.port;
    if (port?.state !== 'open') return this.#fail('ECONNREFUSED');
    this.#port = port;
    port.connections.add(this.#end);
    const greet = () => this.toClient(() => this.emit('remoteSettings', {}));
    this.#server.later(0, () => void Promise.resolve(port.protocols.started).then(greet));
  }

  #fail(code: string): void {
    this.toClient(() => this.emit('error', socketError(code)));
  }

  readonly #hangUp = (): void =>
    this.#toServer((port) => {
      port.connections.delete(this.#end);
      for (const call of this.#end.calls.values()) call.cancel();
    });
}

/** The part of `ClientHttp2Stream` that the client uses. */
class Stream extends EventEmitter {
  readonly id: number;
  rstCode: number | undefined;
  writableEnded = false;
  readonly #session: Session;
  #hasResponse = false;
  #isClosed = false;

  readonly serverEnd = {
    data: (frame: Buffer) => this.#respond(() => this.emit('data', frame)),
    end: (code: number, message: string) =>
      this.#respond(() => {
        this.emit('trailers', { 'grpc-status': String(code), 'grpc-message': encodeURIComponent(message) });
        this.emit('end');
      }),
  };

  constructor(session: Session, id: number) {
    super();
    this.id = id;
    this.#session = session;
  }

  write(frame: Buffer | undefined, isLast = false): boolean {
    this.#session.toCall(this.id, (call) => call.receive(frame, isLast));
    return true;
  }

  end(frame?: Buffer): void {
    this.writableEnded = true;
    this.write(frame, true);
  }

  close(): void {
    this.#isClosed = true;
    this.#session.toCall(this.id, (call) => call.cancel());
  }

  pause(): this {
    return this;
  }

  resume(): this {
    return this;
  }

  refuse(): void {
    this.#session.toClient(() => {
      this.rstCode = http2.constants.NGHTTP2_REFUSED_STREAM;
      this.emit('error', new Error('Stream closed with error code NGHTTP2_REFUSED_STREAM'));
    });
  }

  #respond(emit: () => void): void {
    this.#session.toClient(() => {
      if (this.#isClosed) return;
      if (!this.#hasResponse) this.emit('response', { 'content-type': 'application/grpc' });
      this.#hasResponse = true;
      emit();
    });
  }
}

/** Returns the part of a socket that the diagnosis uses to tell a stopped process from a paused or unreachable one. */
function probe(deployment: Deployment, client: Process, server: Host, port: number): EventEmitter {
  const up = wire(deployment, client.host, server);
  const down = wire(deployment, server, client.host);
  const socket = new EventEmitter();
  const emit = (event: string, error?: Error) =>
    down(() => client.isAlive && client.host.later(0, () => socket.emit(event, error)));
  const write = () => up(() => server.later(0, () => emit('data')));
  client.host.later(0, () => socket.emit('lookup'));
  up(() => {
    const { current } = server;
    const listens =
      port === clientPort ? current?.port?.state === 'open' : current?.peerAddress !== undefined;
    if (listens) emit('connect');
    else emit('error', socketError('ECONNREFUSED'));
  });
  return Object.assign(socket, { write, end: write, unref: () => socket, destroy: () => undefined });
}
