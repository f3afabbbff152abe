/**
 * Runs the real WebSocket transport in the simulation: its handshake, batches, priority queues, heartbeats and
 * reconnection. Only the sockets are simulated. Each packet is prefixed with its socket's number and sent over the
 * simulated network. Lost packets are not sent again: a socket is reset when it detects a missing packet.
 */
import { ByteReader, ByteWriter, type Defer, type NodeId } from '@synod/core';
import type { RuntimeTransport, TransportEnvironment } from '@synod/simulator';
import type {
  createSocketTransport,
  PeerSocket,
  PeerSocketEvents,
  SocketProvider,
} from '@synod/transport-ws/portable';

const packet = { connect: 0, accept: 1, message: 2, close: 3 } as const;
const packetHeaderBytesMax = 20;
/** Fraction of the messages in which a bit is flipped. */
const damageRate = 0.0005;
const closedState = 3;
/** Code for a connection that ended without a close frame (RFC 6455 §7.1.5). */
const abnormalCloseCode = 1006;

/**
 * Returns a function that creates the transport of a simulated process.
 *
 * @param create - The shipped `createSocketTransport`, or one with a planted bug.
 */
export function onSimulatedSockets(create: typeof createSocketTransport): RuntimeTransport {
  return (environment) => {
    const { network, nodes, clock, random, report } = environment;
    return create(
      {
        cluster: 'simulation',
        id: network.local,
        peers: Object.fromEntries(nodes.map((id) => [id, `ws://${id}`])),
        clock,
        random,
        heartbeatMs: 400,
        reconnect: { delayMsMax: 500 },
        limits: { frameBytesMax: network.payloadBytesMax - packetHeaderBytesMax, handshakeTimeoutMs: 1000 },
        onEvent: (event) => {
          if (event.type === 'callbackFailed')
            report('no uncaught exception', `${event.callback}: ${event.reason}`);
        },
      },
      new SimulatedSockets(environment),
    );
  };
}

class SimulatedSockets implements SocketProvider {
  readonly defer: Defer;
  readonly #environment: TransportEnvironment;
  readonly #sockets = new Map<number, SimulatedSocket>();

  constructor(environment: TransportEnvironment) {
    this.#environment = environment;
    this.defer = environment.defer;
  }

  dial(_address: string, peer: NodeId): PeerSocket {
    const socket = this.#add(peer, this.#environment.random.integer(0, 0xffff_ffff));
    socket.write(packet.connect);
    return socket;
  }

  listen(onSocket: (socket: PeerSocket, remote: string) => void): Promise<void> {
    return this.#environment.network.start(
      {
        admit: () => Promise.resolve(undefined),
        onRefused: () => {},
        onPeerUp: () => {},
        onPeerDown: (peer) => {
          for (const socket of this.#sockets.values()) if (socket.peer === peer) socket.terminate();
        },
        onPayload: (peer, payload) => {
          const reader = new ByteReader(payload);
          const number = reader.u32();
          const bytes = reader.raw(reader.remaining);
          if (bytes[0] === packet.connect) onSocket(this.#add(peer, number), peer);
          this.#sockets.get(number)?.receive(bytes);
        },
      },
      '',
    );
  }

  async close(): Promise<void> {
    await this.#environment.network.close();
  }

  #add(peer: NodeId, number: number): SimulatedSocket {
    for (const [old, { readyState }] of this.#sockets)
      if (readyState === closedState) this.#sockets.delete(old);
    const socket = new SimulatedSocket(peer, number, this.#environment);
    this.#sockets.set(number, socket);
    return socket;
  }
}

class SimulatedSocket implements PeerSocket {
  readonly CONNECTING = 0;
  readonly OPEN = 1;
  readonly ping = undefined;
  readonly bufferedAmount = 0;
  readonly peer: NodeId;
  readyState: number = this.CONNECTING;
  readonly #number: number;
  readonly #environment: TransportEnvironment;
  readonly #listeners: Partial<PeerSocketEvents> = {};
  #sent = 0;
  #received = 0;

  constructor(peer: NodeId, number: number, environment: TransportEnvironment) {
    this.peer = peer;
    this.#number = number;
    this.#environment = environment;
  }

  on<Event extends keyof PeerSocketEvents>(event: Event, listener: PeerSocketEvents[Event]): void {
    this.#listeners[event] = listener;
  }

  send(data: Uint8Array): void {
    if (this.readyState === this.OPEN) this.write(packet.message, data);
  }

  close(): void {
    this.terminate();
  }

  terminate(): void {
    if (this.readyState === closedState) return;
    this.readyState = closedState;
    this.write(packet.close);
    this.#environment.defer(() => this.#listeners.close?.(abnormalCloseCode, new Uint8Array()));
  }

  write(kind: number, data: Uint8Array = new Uint8Array()): void {
    const writer = new ByteWriter(packetHeaderBytesMax + data.length);
    writer.u32(this.#number);
    writer.u8(kind);
    writer.varint(this.#sent++);
    writer.bytes(data);
    if (!this.#environment.network.send(this.peer, writer.view())) this.terminate();
  }

  receive(bytes: Uint8Array): void {
    if (this.readyState === closedState) return;
    const reader = new ByteReader(bytes);
    const kind = reader.u8();
    if (reader.varint() !== this.#received++ || kind === packet.close) this.terminate();
    else if (kind === packet.message) this.#deliver(reader.bytes());
    else {
      this.readyState = this.OPEN;
      if (kind === packet.connect) this.write(packet.accept);
      else this.#listeners.open?.();
    }
  }

  #deliver(data: Uint8Array): void {
    const { random, hasFaults } = this.#environment;
    if (hasFaults() && random.chance(damageRate)) {
      const position = random.integer(0, data.length);
      data[position] = (data[position] ?? 0) ^ (1 << random.integer(0, 8));
    }
    this.#listeners.message?.(data, true);
  }
}
