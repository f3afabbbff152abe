/** Transport for Node.js, based on the package `ws`. */

import { AsyncLocalStorage } from 'node:async_hooks';
import { InvalidArgumentError } from '@synod/core';
import { checkTokenIsNoPath, emitWarning, observedLookup } from '@synod/core/toolkit';
import { WebSocket } from 'ws';
import { isBun } from '../sockets/is-bun.js';
import { Listener } from '../sockets/listener/listener.js';
import type { PendingHandshakes } from '../sockets/listener/listener-limits.js';
import { reusedFrames } from '../sockets/reused-memory.js';
import { socketOptions } from '../sockets/socket-options.js';
import { peerExpiryMs } from '../sockets/tls/peer-certificate.js';
import { TlsIdentity } from '../sockets/tls/transport-tls.js';
import { adaptBunSocket } from './connection/bun-socket.js';
import type { ListenerOwner } from './connection/peer-socket.js';
import { checkExposure } from './exposure.js';
import { parseTokens, TokenProof } from './handshake/token-proof.js';
import { parseOptions, type TransportSettings, type WebSocketTransportOptions } from './options.js';
import { SocketTransport } from './socket-transport.js';
import type { WebSocketTransport } from './transport-contract.js';

/**
 * Creates a WebSocket transport. It neither listens nor connects before `start`.
 *
 * @throws InvalidArgumentError that names the first invalid or unknown option.
 * @throws UnprotectedTransportError when other machines could connect without credentials.
 *
 * @example
 * ```ts
 * const peers = { n1: 'ws://127.0.0.1:7401', n2: 'ws://127.0.0.1:7402' };
 * const transport = createWebSocketTransport({ id: 'n1', peers });
 * await transport.start({ onMessage: (from, payload) => console.log(from, payload) });
 * await transport.close();
 * ```
 */
export function createWebSocketTransport(options: WebSocketTransportOptions): WebSocketTransport {
  const settings: TransportSettings = {
    ...parseOptions(options),
    handlerContext: new AsyncLocalStorage(),
    keepsMessages: !isBun,
  };
  if (isBun && options.tls !== undefined)
    throw new InvalidArgumentError(
      'tls is given, but on Bun the transport cannot verify the certificates of peers: use Node.js, or a token and a proxy that ends TLS',
    );
  const tls = options.tls === undefined ? undefined : new TlsIdentity(options.tls, settings.id);
  if (tls?.mutual === true && settings.listen.server !== undefined)
    throw new InvalidArgumentError(
      'the transport cannot verify the certificates of clients of listen.server: set tls.mutual to false and use a token, or give the transport its own port',
    );
  const keys = options.token === undefined ? undefined : parseTokens(options.token);
  checkTokenIsNoPath(options.token ?? [], 'token', emitWarning);
  return new SocketTransport(settings, options.peers, {
    afterTurn,
    memory: isBun ? undefined : reusedFrames,
    tls,
    peerExpiryMs,
    isUnprotected: checkExposure(options, settings),
    dial: (address, peer, onWrongCertificate) => {
      const { lookup, pendingLookup } = observedLookup();
      const socket = new WebSocket(address, {
        ...socketOptions(settings.limits),
        lookup,
        ...(tls && { createConnection: () => tls.connect(address, { peer, lookup, onWrongCertificate }) }),
      });
      return isBun ? adaptBunSocket(socket) : Object.assign(socket, { pendingLookup });
    },
    createListener: (pendingHandshakes, owner) => listenerOf(settings, pendingHandshakes, owner, tls),
    authenticate: keys && (() => new TokenProof(keys)),
  });
}

function listenerOf(
  settings: TransportSettings,
  pendingHandshakes: PendingHandshakes,
  { onSocket, onRejected }: ListenerOwner,
  tls: TlsIdentity | undefined,
): Listener {
  return new Listener(
    {
      guard: settings.callbacks.guard,
      origins: [],
      // The headers of a node's upgrade take a few hundred bytes.
      headerBytesMax: 4096,
      socketOptions: socketOptions(settings.limits),
      ...settings,
    },
    pendingHandshakes,
    {
      onSocket: (socket, end) => onSocket(isBun ? adaptBunSocket(socket) : socket, end),
      onRejected,
      onFailed: (reason) => settings.onEvent({ type: 'listenerFailed', reason }),
    },
    tls,
  );
}

/**
 * Calls `setImmediate(callback)` only after the pending promise callbacks have run. Any immediates that they schedule
 * thus run first, and can add payloads before `callback` writes to the socket. For example, a leader can then send its
 * commit index and its next entries in one system call instead of two.
 */
function afterTurn(callback: () => void): void {
  void Promise.resolve().then(() => process.nextTick(setImmediate, callback));
}
