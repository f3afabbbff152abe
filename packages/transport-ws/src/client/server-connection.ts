/** The client's end of one WebSocket, from the call of `credentials` until the connection ends. */

import { describeThrown } from '@synod/core/toolkit';
import { platform } from '#client-platform';
import { printable } from '../calls/printable.js';
import { silentPeriodsMax } from '../heartbeat.js';
import type { BatchLink } from '../link/batch-link.js';
import { closeCode, readWelcome, writeHello } from '../link/link-handshake.js';
import type { ClientSettings } from './client-options.js';
import type { ClientSocket } from './client-socket.js';

/** The client, as a connection sees it. */
export interface ConnectionListener {
  /** The server has accepted the client, and the link is open. */
  onUp(id: string): void;
  /** The server is about to close, and accepts no new calls. May be called more than once. */
  onDraining(): void;
  /** The connection or the attempt has ended. Called once. */
  onEnded(reason: string, isRefused: boolean): void;
}

/** Connects to the server, and opens `link` if that succeeds. Returns a function that ends the connection. */
export function connect(
  { url, limits, clock, callbacks, credentials }: ClientSettings,
  link: BatchLink,
  listener: ConnectionListener,
): (reason: string) => void {
  let socket: ClientSocket | undefined;
  let isUp = false;
  let silentPeriods = 0;
  let isEnded = false;
  const end = (reason: string, code?: number): void => {
    if (isEnded) return;
    isEnded = true;
    stopTimer();
    socket?.close(closeCode.closing);
    listener.onEnded(printable(reason) || 'the connection has ended', code === closeCode.refused);
  };
  let stopTimer = clock.after(limits.handshakeTimeoutMs, () => end('the server did not answer'));
  // The client sends no heartbeats: its socket answers the server's pings. It counts periods, not milliseconds, so that a
  // pause of its own does not look like the server's silence.
  const watch = (periodMs: number): void => {
    if (silentPeriods++ >= silentPeriodsMax) end('the server is silent');
    else stopTimer = clock.after(periodMs, () => watch(periodMs));
  };
  const onMessage = (message: Uint8Array): void => {
    if (isEnded || socket === undefined) return;
    try {
      silentPeriods = 0;
      if (isUp) {
        link.receive(message);
        if (link.exchange.isPeerDraining) listener.onDraining();
        return;
      }
      const welcome = readWelcome(message);
      stopTimer();
      isUp = true;
      watch(welcome.heartbeatMs);
      link.open(socket, welcome.limits);
      listener.onUp(welcome.id);
    } catch (error) {
      end(describeThrown(error));
    }
  };
  credentials()
    .then((text) => {
      const onOpen = () => socket?.send(writeHello({ limits, credentials: text }), () => {});
      if (!isEnded) socket = platform.dial(url, { onOpen, onMessage, onClose: end }, limits.messageBytesMax);
    })
    .catch((error: unknown) => {
      callbacks.guard.report('credentials', error);
      end(describeThrown(error));
    });
  return end;
}
