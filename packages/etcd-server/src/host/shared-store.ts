/**
 * Implements `embedShared`: the processes of one machine share one node. The process that gets the client port and the
 * lock on the data directory runs the node, and another takes over when it stops. `SharedStore.client` always uses
 * that port, even in the process that runs the node, so its leases survive when the node moves to another process.
 */
import { once } from 'node:events';
import { connect as connectTcp, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { InvalidArgumentError, isSynodError } from '@synod/core';
import { describeThrown, parseInteger, withoutUndefined } from '@synod/core/toolkit';
import type { Client, CloseOptions } from '@synod/etcd-client';
import { afterReading, createClient, openChannels } from '@synod/etcd-client/internal/wire';
import type { NodeSettings } from '@synod/node';
import { warn } from '@synod/node/internal';
import type { EmbeddedStore, EmbedOptions, ServeOptions, SharedStore } from '../embed-types.js';
import { ListenError } from '../http/listeners.js';
import { askPortOwner, type PortOwner } from './port-owner.js';
import { SharedLeases } from './shared-leases.js';
import { checkForTakeover, copyOptions } from './shared-options.js';

/** Pauses before a process looks for the node again, in milliseconds. They double from `first` to `usual`. */
const pauseMs = { first: 10, usual: 250, afterFailure: 5000 };
/** How long to wait for the process on the port to report which data directory it uses, in milliseconds. */
const answerMsMax = 30_000;
/** Shared by all calls of `shareStore`, because each `SharedLeases` leaves a file in the data directory. */
let ownLeases: SharedLeases | undefined;

/** Connects to the machine's node, and runs it whenever no other process does. */
export async function shareStore(
  given: EmbedOptions,
  settings: NodeSettings,
  openStore: (options: EmbedOptions, signal?: AbortSignal) => Promise<EmbeddedStore>,
  starting?: AbortSignal,
): Promise<SharedStore> {
  const options = copyOptions(given);
  const { host, port } = localAddressOf(options.serve);
  const [token] = [options.serve?.token].flat();
  ownLeases ??= new SharedLeases();
  const leases = ownLeases;
  const channels = openChannels(`${host.includes(':') ? `[${host}]` : host}:${port}`);
  const client = createClient(
    channels.map((channel) => leases.wrap(channel)),
    { token, ...withoutUndefined(options.client ?? {}) },
  );
  const ending = new AbortController();
  const { signal } = ending;
  const pause = (ms: number) => sleep(ms, undefined, { signal }).catch(() => {});
  const tryOpen = (limit?: AbortSignal) =>
    openStore(options, limit).catch((error: unknown) => (isTaken(error) ? undefined : Promise.reject(error)));
  let store = await tryOpen(starting);
  if (store === undefined) await checkForTakeover(options, settings);
  const endMs = performance.now() + answerMsMax;
  // The port or the directory is taken if `store` is undefined. Check that the node on the port uses our directory, so
  // that the client does not connect to the store of another application.
  for (let before: PortOwner | undefined; store === undefined; ) {
    const owner = await askPortOwner(host, port, options.directory, starting);
    starting?.throwIfAborted();
    // `nobody` twice in a row means that the port is free, yet `tryOpen` failed in between. So another process has
    // probably locked the directory. Stop checking here; `takeTurns` below keeps trying.
    if (owner === 'same directory' || (owner === 'nobody' && before === 'nobody')) break;
    if (owner === 'other' || performance.now() > endMs)
      throw new InvalidArgumentError(describeOtherOwner(options));
    if (owner === 'nobody') store = await tryOpen(starting);
    else await pause(pauseMs.usual);
    before = owner;
  }
  await leases.register(options.directory);
  // If the caller has aborted meanwhile, close the node here, because the caller gets no handle to close it.
  if (starting?.aborted) await store?.close();
  starting?.throwIfAborted();
  const takeTurns = async () => {
    for (let delayMs = pauseMs.first; !signal.aborted; delayMs = Math.min(2 * delayMs, pauseMs.usual)) {
      try {
        if (store !== undefined) await Promise.race([store.failed, once(signal, 'abort')]);
        else {
          const owner = await askPortOwner(host, port, options.directory, signal);
          if (owner === 'other') return await leaveOtherStore(client, options);
          const connectedMs =
            owner === 'same directory' ? await stayConnected(host, port, signal) : undefined;
          if (connectedMs === undefined) store = await tryOpen(signal);
          else if (connectedMs > pauseMs.usual) delayMs = pauseMs.first;
        }
        await pause(delayMs);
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

function localAddressOf(serve: ServeOptions | undefined): { readonly host: string; readonly port: number } {
  if (!serve || serve.tls !== undefined)
    throw new InvalidArgumentError(
      `serve ${serve ? 'has tls' : 'is missing'}: embedShared needs a plain port for the processes of this machine, such as serve: { port: 2379 }`,
    );
  const { host = '0.0.0.0', port } = serve;
  return {
    host: ['0.0.0.0', '::'].includes(host) ? '127.0.0.1' : String(host),
    port: parseInteger(port, 'serve.port', 1, 65_535),
  };
}

function isTaken(error: unknown): boolean {
  if (error instanceof ListenError) return Object(error.cause).code === 'EADDRINUSE';
  return isSynodError(error) && error.code === 'STORAGE_LOCKED';
}

async function leaveOtherStore(client: Client, options: EmbedOptions): Promise<void> {
  warn(`this process closes its client, because ${describeOtherOwner(options)}`);
  await client.close({ timeoutMs: 0 });
}

function describeOtherOwner({ serve, directory }: EmbedOptions): string {
  return `serve.port ${serve?.port} is in use, but not by a node with the directory ${directory}: give each application a port of its own`;
}

/** Holds a connection to the node until it ends. Returns how many milliseconds it lasted, or `undefined` if nothing listens. */
async function stayConnected(host: string, port: number, signal: AbortSignal): Promise<number | undefined> {
  const socket = await tryConnect(host, port);
  if (socket === undefined) return undefined;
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

async function tryConnect(host: string, port: number): Promise<Socket | undefined> {
  const socket = connectTcp({ host, port }).on('error', () => {});
  return await once(socket, 'connect', { signal: AbortSignal.timeout(pauseMs.afterFailure) }).then(
    () => socket,
    () => void socket.destroy(),
  );
}
