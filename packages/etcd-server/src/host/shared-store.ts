/**
 * Implements `embedShared`: the processes of one machine take turns at running its node. The client port and the lock of the
 * directory decide who does. Every client uses that port, so its leases do not end when the node moves.
 */
import { once } from 'node:events';
import { readdir } from 'node:fs/promises';
import { connect as connectTcp } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { InvalidArgumentError, isSynodError } from '@synod/core';
import { describeThrown, parseInteger, parseObject } from '@synod/core/toolkit';
import type { CloseOptions } from '@synod/etcd-client';
import { createClient, openChannels } from '@synod/etcd-client/wire';
import { warn } from '@synod/node/internal';
import type { EmbeddedStore, EmbedOptions, ServeOptions, SharedStore } from '../embed-types.js';
import { ListenError } from '../http/listeners.js';
import { SharedLeases } from './shared-leases.js';

/** Pauses before a process looks for the node again, in milliseconds. */
const pauseMs = { usual: 250, afterFailure: 5000 };
/** How long the process that has the port may take to create its first file, in milliseconds. */
const firstFileMsMax = 30_000;

/** Connects to the machine's node, and runs it whenever no other process does. */
export async function shareStore(
  options: EmbedOptions,
  openStore: (options: EmbedOptions, signal?: AbortSignal) => Promise<EmbeddedStore>,
  starting?: AbortSignal,
): Promise<SharedStore> {
  const { host, port } = localAddressOf(parseObject(options, 'options').serve);
  const [token] = [options.serve?.token].flat();
  const leases = new SharedLeases();
  const channels = openChannels(`${host.includes(':') ? `[${host}]` : host}:${port}`);
  const client = createClient(
    channels.map((channel) => leases.wrap(channel)),
    { token, ...options.client },
  );
  const ending = new AbortController();
  const { signal } = ending;
  const pause = (ms: number) => sleep(ms, undefined, { signal }).catch(() => {});
  const tryOpen = (limit?: AbortSignal) =>
    openStore(options, limit).catch((error: unknown) => (isTaken(error) ? undefined : Promise.reject(error)));
  let store = await tryOpen(starting);
  const endMs = performance.now() + firstFileMsMax;
  // Otherwise the client would use the store of another application, until that one stops.
  while (store === undefined) {
    const isShared = !(await isUnused(options.directory));
    starting?.throwIfAborted();
    if (isShared) break;
    if (performance.now() > endMs)
      throw new InvalidArgumentError(
        `serve.port ${port} is in use, but not by a node with the directory ${options.directory}: give each application a port of its own`,
      );
    await pause(pauseMs.usual);
    if (!(await isListening(host, port))) store = await tryOpen(starting);
  }
  await leases.register(options.directory);
  const takeTurns = async () => {
    while (!signal.aborted) {
      try {
        if (store !== undefined) await Promise.race([store.failed, once(signal, 'abort')]);
        else if (!(await isListening(host, port)) && !signal.aborted) store = await tryOpen(signal);
        await pause(pauseMs.usual);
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
    // Until its work has ended, this process takes the node over from one that closes sooner.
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

async function isUnused(directory: string): Promise<boolean> {
  return await readdir(directory).then(
    (names) => names.length === 0,
    (error: unknown) => Object(error).code === 'ENOENT',
  );
}

async function isListening(host: string, port: number): Promise<boolean> {
  const socket = connectTcp({ host, port }).on('error', () => {});
  return await once(socket, 'connect', { signal: AbortSignal.timeout(pauseMs.afterFailure) })
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}
