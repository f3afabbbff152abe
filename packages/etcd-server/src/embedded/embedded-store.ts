/** Implements `embed`: runs a node of the store on a real disk and network, with a client that calls it directly. */
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createSecureContext } from 'node:tls';
import { InvalidArgumentError, isSynodError, SynodError } from '@synod/core';
import {
  describeThrown,
  hideCredentials,
  isLoopback,
  parseInteger,
  parseKnown,
  parseObject,
  parseString,
} from '@synod/core/toolkit';
import type { CloseOptions } from '@synod/etcd-client';
import { createCountedClient, parseCloseOptions } from '@synod/etcd-client/internal';
import {
  applicationOptionNames,
  checkEffects,
  closePlatform,
  failureOf,
  type InternalNode,
  limitCall,
  loadTls,
  parseSettings,
  parseUrls,
  prepareApplicationNode,
  reportFailure,
  simulated,
  storeKind,
  warn,
  warnOfLowMemory,
  withAdvice,
} from '@synod/node/internal';
import { loadCode } from '@synod/node/internal/tasks';
import type { EmbeddedStore, EmbedOptions, ServeOptions, SharedStore } from '../embed-types.js';
import type { ClientPort, ClientPortOptions } from '../host/client-port.js';
import { type DirectStore, directChannel } from '../host/direct-channel.js';
import { loadClientPort } from '../host/load-client-port.js';
import { ProcessLeases } from '../host/process-leases.js';
import type { SharedPort } from '../host/shared-port.js';
import { StoreHost } from '../host/store-host.js';
import type { PortTls } from '../http/client-access.js';
import { parseTokens } from '../http/token-option.js';
import { countCalls } from '../observing/call-traffic.js';
import { StoreObserver } from '../observing/store-observer.js';
import { ClosingTogether } from './closing-together.js';
import { revokeOfEnded } from './shared-leases.js';
import { type SharedTurn, shareStore } from './shared-store.js';

export { KvStateMachine } from '../kv/index.js';
export { loadClientPort };

const serveNames: readonly (keyof ServeOptions)[] = [
  'port',
  'host',
  'url',
  'tls',
  'token',
  'operatorToken',
  'insecureAllowAnyClient',
];

/** How the node of `embedShared` differs from that of `embed`. */
interface Sharing {
  readonly turn: SharedTurn;
  readonly Port: typeof SharedPort;
}

/** Time for which a shared node waits for its predecessor to release `serve.port`, and the pause between attempts. */
const portRelease = { waitMs: 2000, pauseMs: 50 };

/** The stores that are opening or open, by their options. */
const stores = new Map<string, Promise<EmbeddedStore>>();

/** Opens the store, or returns the one already opened with the same options, as happens after a hot reload. */
export async function openEmbeddedStore(options: EmbedOptions, signal?: AbortSignal): Promise<EmbeddedStore> {
  const key = keyOf(options);
  if (key === undefined) return await openStore(options, signal);
  const earlier = stores.get(key);
  // If the earlier call fails because of its own timeout or abort signal, try again for this caller.
  if (earlier !== undefined)
    return await earlier.catch((error: SynodError) =>
      /^(TIMED_OUT|ABORTED)$/.test(error.code) ? openEmbeddedStore(options, signal) : earlier,
    );
  const forget = () => void (stores.get(key) === opening && stores.delete(key));
  const opening: Promise<EmbeddedStore> = openStore(options, signal, { onEnding: forget });
  opening.catch(forget);
  stores.set(key, opening);
  return await opening;
}

/** Implements `embedShared`, with which the processes of one machine share one node. */
export async function openSharedStore(options: EmbedOptions, signal?: AbortSignal): Promise<SharedStore> {
  const settings = settingsOf(options);
  const { SharedPort: Port } = await loadCode('the shared port', () => import('../host/shared-port.js'));
  return await shareStore(
    options,
    settings,
    (given, turn, limit) => openStore(given, limit, { sharing: { turn, Port } }),
    signal,
  );
}

/** Refuses unknown options, and wrong values of settings. */
function settingsOf(options: EmbedOptions) {
  const others = [...applicationOptionNames, 'monitoring', 'serve', 'client'];
  return parseSettings(options, 'store', { program: 'library', others });
}

/**
 * Returns the key for `stores`: the options as JSON, without functions and event emitters such as servers. Returns
 * `undefined` in a simulation, because simulated processes share this module but must not share stores.
 */
function keyOf(options: EmbedOptions): string | undefined {
  if (typeof options?.directory !== 'string' || simulated('openPlatform') !== undefined) return undefined;
  try {
    const onlyData = (_: string, value: unknown) =>
      typeof Object(value).on === 'function' ? undefined : value;
    return JSON.stringify(
      Object.entries({ ...options, directory: resolve(options.directory) }).sort(),
      onlyData,
    );
  } catch {
    // Leave invalid options to `openStore`, whose validation gives a better error message.
    return undefined;
  }
}

/**
 * Opens the node. Validates the options first, because opening may join a cluster and thus change its membership.
 * `onEnding` is called when the store or its client begins to close, and when the node fails.
 */
async function openStore(
  options: EmbedOptions,
  signal?: AbortSignal,
  { onEnding, sharing }: { readonly onEnding?: () => void; readonly sharing?: Sharing } = {},
): Promise<EmbeddedStore> {
  const Port = options?.serve === undefined ? undefined : await loadClientPort();
  const settings = settingsOf(options);
  const { id, cluster = 'synod', serve, monitoring } = options;
  checkEffects({ ...options, clientListen: serve, clientCa: serve?.tls?.ca });
  const observer = new StoreObserver({ id, cluster, record: monitoring?.record, traces: monitoring?.traces });
  const port =
    serve === undefined || Port === undefined
      ? undefined
      : new Port(id, settings, parseServe(serve, id), observer);
  const host = new StoreHost({ id, settings, observer, port });
  let direct: DirectStore | undefined;
  const channel = directChannel(`the embedded node ${id}`, () => direct, countCalls(observer.traffic, true));
  let leaving: Promise<void> | undefined;
  const onClose = (hasHolders = false) => {
    onEnding?.();
    if (hasHolders) leaving = direct?.leases?.leaveToExpire();
  };
  const client = createCountedClient({ ...channel, close: onClose }, observer.callers, options.client);
  await openHost(host, { options, settings, observer, sharing }, signal);
  const { node, server } = host.opened();
  const leases = new ProcessLeases(server.backend.kv);
  direct = { ...host.opened(), leases };
  if (sharing) revokeOfEnded(options.directory, leases, node);
  const endpoint = port?.urls.length ? (serve?.url ?? port.publicUrl(node.urlsOf(id).peer)) : undefined;
  void host.publish(id, endpoint === undefined ? [] : [endpoint]);
  node.onFailure(() => onEnding?.());
  const failed = reportFailure(node, failureOf(node), () => observer.recorder?.save());
  // With `embedShared`, a failure must not end the process: one of the sharing processes reopens the node.
  if (sharing) failed.catch(() => undefined);
  // With `memoryAlarm`, no warning is needed, because the store itself refuses writes before memory runs out.
  if (!settings.memoryAlarm) warnOfLowMemory(node);
  const together = new ClosingTogether(node);
  let closed: Promise<unknown> | undefined;
  const close = async (given?: CloseOptions) => {
    // The node serves until the holders of locks have finished. Another call of `close` can shorten that wait.
    const limit = parseCloseOptions(given);
    failed.catch(() => undefined);
    onEnding?.();
    const finished = together.wait(client.close(limit), limit);
    const isFirst = closed === undefined;
    closed ??= finished.then(() => Promise.all([leaving, host.drain()]));
    await closed.catch((error: unknown) => {
      // The node did not close in time, for example because its disk hangs. The first call of `close` throws without
      // waiting any longer. Later calls go on to wait for `host.close()` below.
      if (!isFirst) return;
      host.close().catch(() => undefined);
      throw error;
    });
    await host.close();
  };
  return {
    id,
    client,
    endpoint,
    failed,
    members: observer.counted(node.members),
    get leader() {
      return node.leader;
    },
    get isReady() {
      return closed === undefined && node.status().isReady;
    },
    ...observer.traffic.work.counting('store', operatorCalls(node, observer)),
    close,
    [Symbol.asyncDispose]: () => close(),
  };
}

/** Opens the node and its ports. If that fails, releases all of them. */
async function openHost(
  host: StoreHost,
  {
    options,
    settings,
    observer,
    sharing,
  }: {
    readonly options: EmbedOptions;
    readonly settings: ReturnType<typeof settingsOf>;
    readonly observer: StoreObserver;
    readonly sharing: Sharing | undefined;
  },
  signal?: AbortSignal,
): Promise<void> {
  try {
    signal?.throwIfAborted();
    if (sharing === undefined) await host.port?.listen();
    const product = { machineKind: storeKind, limits: host.transportLimits };
    const prepared = await prepareApplicationNode(options, settings, product, signal);
    if (sharing === undefined) return void (await host.open(prepared, signal));
    await listenAsOwner(host.port, sharing.turn).catch(async (error: unknown) => {
      await closePlatform(prepared.platform);
      throw error;
    });
    host.sharedPort = new sharing.Port(await host.open(prepared, signal), settings, observer);
    await host.sharedPort.listen(options.directory);
  } catch (error) {
    await host.close();
    if (isSynodError(error) && error.code === 'STORAGE_LOCKED')
      error.message += '. Processes that should use one node, as under pm2, must call embedShared';
    throw withAdvice(error, options);
  }
}

/**
 * Opens `serve.port` in the process that has locked the directory, so a port that stays in use belongs to another
 * program. That fails a start, but not a takeover, because the running processes need the node and not this port.
 */
async function listenAsOwner(port: ClientPort | undefined, turn: SharedTurn): Promise<void> {
  for (const endMs = performance.now() + portRelease.waitMs; ; await sleep(portRelease.pauseMs)) {
    try {
      return await port?.listen();
    } catch (error) {
      if (isSynodError(error) && error.retryable && performance.now() < endMs) continue;
      if (turn === 'start') throw error;
      return warn(`the shared node runs without serve until this process ends: ${describeThrown(error)}`);
    }
  }
}

function operatorCalls(node: InternalNode<unknown>, observer: StoreObserver) {
  return {
    transferLeadership: (to, limits) => node.members.transferLeadership(to, limits),
    status: (limits) => limitCall(node, 'status', limits, async () => observer.status()),
    explain: (limits) => limitCall(node, 'explain', limits, () => observer.explain()),
    mayStop: (other, limits) => limitCall(node, 'mayStop', limits, () => observer.mayStop(other)),
    metrics: (limits) => limitCall(node, 'metrics', limits, () => observer.metrics()),
    recording: (range, limits) => limitCall(node, 'recording', limits, () => observer.recording(range)),
    requestHandler: (given, limits) =>
      limitCall(node, 'requestHandler', limits, async () => {
        const code = await loadCode('the routes of the store', () => import('../http/request-handler.js'));
        return code.createRequestHandler(observer, given);
      }),
    async backup(file, limits) {
      const load = () => loadCode('the backups of the store', () => import('@synod/node/backup'));
      const { saveBackup } = await limitCall(node, 'the backup', limits, load);
      await saveBackup(node, file, limits);
    },
  } satisfies Partial<EmbeddedStore>;
}

function parseServe(serve: ServeOptions, id: string): ClientPortOptions {
  parseObject(hideCredentials(serve), 'serve');
  const { host = '127.0.0.1', tls } = parseKnown(serve, 'serve', serveNames);
  parseString(host, 'serve.host');
  const port = parseInteger(serve.port, 'serve.port', 0, 65_535);
  parseUrls({ client: serve.url }, id);
  const operatorTokens = parseTokens(serve.operatorToken ?? [], 'serve.operatorToken');
  const tokens = parseTokens(serve.token ?? [], 'serve.token');
  if (
    !isLoopback(host) &&
    tokens.length === 0 &&
    tls?.ca === undefined &&
    serve.insecureAllowAnyClient !== true
  ) {
    const message =
      `other machines can reach the client port at ${host}, so anyone could read and change all data and remove all members: ` +
      'set serve.token or serve.tls.ca. On a network that you trust completely, set serve.insecureAllowAnyClient';
    throw new SynodError({ code: 'UNPROTECTED', message });
  }
  return {
    addresses: [{ host, port, option: 'serve.port' }],
    // `refusesWebPages` keeps web pages in the developer's browser from changing the data through this port.
    security: {
      tls: tls === undefined ? undefined : parseTls(tls),
      tokens,
      operatorTokens,
      refusesWebPages: true,
    },
  };
}

function parseTls(given: PortTls): PortTls {
  const tls = loadTls(parseKnown(given, 'serve.tls', ['key', 'cert', 'ca']), 'serve.tls');
  try {
    // Node.js treats an empty `ca` as absent, and would then accept the certificates of all public authorities.
    if (tls.ca !== undefined && !String(tls.ca).includes('-----BEGIN')) throw new Error('ca is not PEM');
    if (!tls.key || !tls.cert) throw new Error(`${tls.key ? 'cert' : 'key'} is missing`);
    createSecureContext(tls);
    return tls;
  } catch (error) {
    throw new InvalidArgumentError(
      `serve.tls cannot be used (${describeThrown(error)}): key, cert and ca must be PEM, or the paths of PEM files, and the key must be that of cert`,
    );
  }
}
