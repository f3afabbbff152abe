/**
 * Runs the transport on sockets that the caller provides, for example simulated ones. Needs no module of Node.js.
 *
 * @packageDocumentation
 */
import type { Defer, NodeId } from '@synod/core';
import { parseFunctions, parseKnown } from '@synod/core/toolkit';
import type { PeerSocket } from './mesh/connection/peer-socket.js';
import { parseOptions, portableOptionNames, type WebSocketTransportOptions } from './mesh/options.js';
import { SocketTransport } from './mesh/socket-transport.js';
import type { WebSocketTransport } from './mesh/transport-contract.js';

export { CallRefusedError } from '@synod/core';
export { CallFailedError, ExchangeError } from './calls/exchange-error.js';
export { typedCalls } from './calls/typed-calls.js';
export { withSchema } from './calls/typed-handlers.js';
export type { PeerSocket, PeerSocketEvents } from './mesh/connection/peer-socket.js';

/** Opens and accepts the sockets of one node. */
export interface SocketProvider {
  /** Calls a function at the end of the current turn of the event loop. */
  readonly defer: Defer;
  /** Starts to connect to a peer. The socket emits `open` or `close` later. */
  dial(address: string, peer: NodeId): PeerSocket;
  /** Starts to accept sockets. `onSocket` gets each open socket, with the name of its other end for logs. */
  listen(onSocket: (socket: PeerSocket, remote: string) => void): Promise<void>;
  /** Stops accepting sockets. */
  close(): Promise<void>;
}

/**
 * Creates a transport on the given sockets. It does not authenticate peers or limit the number of connections.
 *
 * @param sockets - Opens and accepts sockets.
 * @throws InvalidArgumentError that names the first invalid option.
 */
export function createSocketTransport(
  options: Omit<WebSocketTransportOptions, 'listen' | 'token' | 'tls' | 'insecureAllowAnyPeer' | 'onRequest'>,
  sockets: SocketProvider,
): WebSocketTransport {
  parseKnown(options, 'options', portableOptionNames);
  parseFunctions(sockets, 'sockets', ['defer', 'dial', 'listen', 'close']);
  const settings = parseOptions({ ...options, listen: { port: 0 } });
  return new SocketTransport(settings, options.peers, {
    afterTurn: sockets.defer,
    dial: (address, peer) => sockets.dial(address, peer),
    createListener: (_, owner) => ({
      address: undefined,
      listen: () => sockets.listen((socket, remote) => owner.onSocket(socket, { remote })),
      trust: () => {},
      close: () => sockets.close(),
    }),
  });
}
