/** The client's end of one WebSocket, from the call of `credentials` until the connection ends. */

import { describeThrown } from '@synod/core/toolkit';
import { platform } from '#client-platform';
import { printable } from '../../calls/printable.js';
import { silentPeriodsMax } from '../../sockets/heartbeat.js';
import type { BatchLink } from '../link/batch-link.js';
import { closeCode, readWelcome, writeHello } from '../link/link-handshake.js';
import type { ClientSettings } from './client-options.js';
import type { ClientSocket } from './client-socket.js';

/** The wall clock is read this often. Unlike timers, it shows that the machine has slept. */
const tickMs = 1000;
/** After a sleep, the server must answer a probe within this many ticks. */
const probeTicksMax = 3;
/** A beat and a ping, with their frames. */
const heartbeatBytesMax = 6;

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
  { url, limits, clock, callbacks, credentials, headers, instance }: ClientSettings,
  link: BatchLink,
  listener: ConnectionListener,
): (reason: string) => void {
  let socket: ClientSocket | undefined;
  let isUp = false;
  let silentPeriods = 0;
  let heartbeatMs = 0;
  let beatMs = clock.now();
  let isEnded = false;
  /** Ticks since a probe was sent; `undefined` once a message has arrived. */
  let probeTicks: number | undefined;
  let stopTicks: (() => void) | undefined;
  const end = (reason: string, code?: number): void => {
    if (isEnded) return;
    isEnded = true;
    stopTimer();
    stopTicks?.();
    socket?.close(closeCode.closing);
    listener.onEnded(printable(reason) || 'the connection has ended', code === closeCode.refused);
  };
  let stopTimer = clock.after(limits.handshakeTimeoutMs, () => end('the server did not answer'));
  // The client counts periods, not milliseconds, so that a pause of its own
  // does not look like the server's silence.
  const watch = (periodMs: number): void => {
    if (silentPeriods++ >= silentPeriodsMax) end('the server is silent');
    else stopTimer = clock.after(periodMs, () => watch(periodMs));
  };
  const tick = (periodMs: number, lastMs: number): void => {
    const nowMs = Date.now();
    if (probeTicks !== undefined && ++probeTicks === probeTicksMax) return end('the server is silent');
    if (probeTicks === undefined && nowMs - lastMs > periodMs + probeTicksMax * tickMs) {
      probeTicks = 0;
      link.push({ type: 'beat' }, 'forced');
    }
    stopTicks = clock.after(tickMs, () => tick(periodMs, nowMs));
  };
  const onBytes = (length: number): void => {
    silentPeriods = 0;
    probeTicks = undefined;
    // The socket answers pings, but on a slow link those wait behind the download.
    if (!isUp || length <= heartbeatBytesMax || clock.now() - beatMs < heartbeatMs / 2) return;
    beatMs = clock.now();
    link.push({ type: 'beat' }, 'bounded');
  };
  const onMessage = (message: Uint8Array): void => {
    if (isEnded || socket === undefined) return;
    try {
      if (isUp) {
        link.receive(message, limits.messageBytesMax);
        if (link.exchange.isPeerDraining) listener.onDraining();
        return;
      }
      const welcome = readWelcome(message);
      stopTimer();
      isUp = true;
      heartbeatMs = welcome.heartbeatMs;
      watch(heartbeatMs);
      tick(heartbeatMs, Date.now());
      link.open(socket, welcome.limits);
      listener.onUp(welcome.id);
    } catch (error) {
      end(describeThrown(error));
    }
  };
  Promise.all([credentials(), headers()])
    .then(([text, fields]) => {
      if (isEnded) return;
      const hello = writeHello({ limits, credentials: text, instance, needsPieces: platform.needsPieces });
      const onOpen = () => socket?.send(hello, () => {});
      socket = platform.dial(
        url,
        { onOpen, onMessage, onBytes, onClose: end },
        limits.messageBytesMax,
        fields,
      );
    })
    .catch((error: unknown) => {
      callbacks.guard.report('credentials', error);
      end(describeThrown(error));
    });
  return end;
}
