/**
 * Implements `embedShared`: the processes of one machine share one node. The process that gets the lock on the data
 * directory runs the node, and another takes over when it stops. `SharedStore.client` always uses the node's private
 * port, even in the process that runs the node, so its leases survive when the node moves to another process.
 */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { isSynodError } from '@synod/core';
import { describeThrown, onAbort } from '@synod/core/toolkit';
import type { CloseOptions } from '@synod/etcd-client';
import { createClient, Http2Channel } from '@synod/etcd-client/internal';
import { afterReading } from '@synod/etcd-client/internal/wire';
import type { NodeSettings } from '@synod/node';
import { warn } from '@synod/node/internal';
import type { EmbeddedStore, EmbedOptions, SharedStore } from '../embed-types.js';
import { connectToNode } from '../host/shared-access.js';
import { SharedLeases } from './shared-leases.js';
import { checkForTakeover, copyOptions } from './shared-options.js';

/** When a process opens the shared node: in its call of `embedShared`, or later, after another process. */
export type SharedTurn = 'start' | 'takeover';

/** Pauses before a process looks for the node again, in milliseconds. They double from `first` to `usual`. */
const pauseMs = { first: 10, usual: 250, afterFailure: 5000 };
/** Time for the node to prove itself, before a waiting process tries the directory's lock again, in milliseconds. */
const handshakeMs = 2000;
/** Shared by all calls of `shareStore`, because each `SharedLeases` leaves a file in the data directory. */
let ownLeases: SharedLeases | undefined;

/** Connects to the machine's node, and runs it whenever no other process does. */
export async function shareStore(
  given: EmbedOptions,
  settings: NodeSettings,
  openStore: (options: EmbedOptions, turn: SharedTurn, signal?: AbortSignal) => Promise<EmbeddedStore>,
  starting?: AbortSignal,
): Promise<SharedStore> {
  const options = copyOptions(given);
  const { directory } = options;
  ownLeases ??= new SharedLeases();
  const leases = ownLeases;
  const channel = new Http2Channel(`the shared node ${options.id}`, (limit) =>
    connectToNode(directory, limit),
  );
  const client = createClient([leases.wrap(channel)], options.client);
  const ending = new AbortController();
  const { signal } = ending;
  const pause = (ms: number) => sleep(ms, undefined, { signal }).catch(() => {});
  const tryOpen = (turn: SharedTurn, limit?: AbortSignal) =>
    openStore(options, turn, limit).catch((error: unknown) =>
      isSynodError(error) && error.code === 'STORAGE_LOCKED' ? undefined : Promise.reject(error),
    );
  let store = await tryOpen('start', starting);
  if (store === undefined) await checkForTakeover(options, settings);
  await leases.register(directory);
  // If the caller has aborted meanwhile, close the node here, because the caller gets no handle to close it.
  if (starting?.aborted) await store?.close();
  starting?.throwIfAborted();
  warnOfOpenPort(options);
  const takeTurns = async () => {
    for (let delayMs = pauseMs.first; !signal.aborted; delayMs = Math.min(2 * delayMs, pauseMs.usual)) {
      try {
        if (store !== undefined) await Promise.race([store.failed, once(signal, 'abort')]);
        else {
          if ((await stayConnected(directory, signal)) > pauseMs.usual) delayMs = pauseMs.first;
          store = await tryOpen('takeover', signal);
        }
        if (store === undefined) await pause(delayMs);
      } catch (error) {
        if (signal.aborted) return;
        warn(`this process cannot run the node ${options.id}, and tries again: ${describeThrown(error)}`);
        await store?.close().catch(() => {});
        store = undefined;
        await pause(pauseMs.afterFailure);
      }
    }
  };
  const turns = takeTurns();
  const close = async (limit?: CloseOptions) => {
    // Close the client before ending `takeTurns`. The client's remaining work needs the node, so this process must
    // still be able to take it over from a process that closes sooner.
    await client.close(limit);
    ending.abort();
    await turns;
    await store?.close(limit);
    store = undefined;
  };
  return {
    client,
    get store() {
      return store;
    },
    close,
    [Symbol.asyncDispose]: () => close(),
  };
}

function warnOfOpenPort({ serve }: EmbedOptions): void {
  if (serve === undefined || serve.tls?.ca !== undefined || serve.insecureAllowAnyClient === true) return;
  if ([serve.token ?? []].flat().length > 0) return;
  warn(
    `every user of this machine can read and change the store at serve.port ${serve.port}, which embedShared does not ` +
      'need: remove serve, or set serve.token. To keep the port open without this warning, set serve.insecureAllowAnyClient',
  );
}

/** Holds a connection to the node until it ends. Returns how many milliseconds it lasted, or 0 if no node answers. */
async function stayConnected(directory: string, signal: AbortSignal): Promise<number> {
  const connecting = new AbortController();
  const timer = setTimeout(() => connecting.abort(), handshakeMs);
  const forget = onAbort(signal, () => connecting.abort());
  const socket = await connectToNode(directory, connecting.signal).catch(() => undefined);
  clearTimeout(timer);
  forget();
  if (socket === undefined) return 0;
  const startMs = performance.now();
  // Use HTTP/2: a closing node ends an HTTP/2 session at once, but waits for a connection that has sent nothing.
  const { connect } = process.getBuiltinModule('node:http2');
  const session = connect('http://localhost', { createConnection: () => socket }).on('error', () => {});
  await once(socket, 'close', { signal }).catch(() => {});
  afterReading(() => {
    session.destroy();
    socket.destroy();
  });
  return performance.now() - startMs;
}
