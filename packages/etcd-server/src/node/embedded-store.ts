/** Implements `embed`: the store on a real disk and network, with its observer, its client and an optional port. */
import { createSecureContext } from 'node:tls';
import { InvalidArgumentError, SynodError } from '@synod/core';
import { describeThrown, parseInteger, parseKnown, parseString } from '@synod/core/toolkit';
import { createClient } from '@synod/etcd-client/wire';
import { parseSettings, parseUrls, type StoreSettings } from '@synod/node';
import { checkAbsent, storeKind, writeBackupFile } from '@synod/node/internal';
import {
  applicationOptionNames,
  isLoopback,
  prepareApplicationNode,
  warn,
  warnOfLowMemory,
  withAdvice,
} from '@synod/node/system';
import { TransportListenError } from '@synod/transport-ws';
import type { EmbeddedStore, EmbedOptions, ServeOptions } from '../embed-types.js';
import { ClientAccess } from '../http/client-access.js';
import { createRequestHandler, parseTokens } from '../http/request-handler.js';
import { KvStateMachine } from '../kv/index.js';
import { fitQuota, sizeLimits } from '../settings.js';
import { countCalls } from './call-traffic.js';
import { ClientPort } from './client-port.js';
import { directChannel } from './direct-channel.js';
import { type OpenStore, openStore } from './open-store.js';
import { liveBackup, StoreObserver } from './store-observer.js';

/** The store with its observer. */
interface ObservedStore extends OpenStore {
  readonly observer: StoreObserver;
}

const serveNames: readonly (keyof ServeOptions)[] = [
  'port',
  'host',
  'url',
  'tls',
  'token',
  'operatorToken',
  'insecureAllowAnyClient',
];

/** Opens the node. Everything that can be refused is checked first, because a node that joins changes its cluster. */
export async function openEmbeddedStore(options: EmbedOptions): Promise<EmbeddedStore> {
  const others = [...applicationOptionNames, 'serve', 'client'];
  const given = parseSettings(options, 'store', { program: 'library', others });
  const settings = { ...given, quotaBytes: fitQuota(given.quotaBytes, warn) };
  const { id, serve, client: clientOptions } = options;
  let store: ObservedStore | undefined;
  const listeners = countCalls(() => store?.observer.traffic);
  const client = createClient(
    [directChannel(`the embedded node ${id}`, () => store, listeners)],
    clientOptions,
  );
  const port = serve === undefined ? undefined : await listen(serve, id, settings);
  try {
    store = await openObservedStore(options, settings);
  } catch (error) {
    await port?.close();
    throw withAdvice(error, options);
  }
  const { node, server, observer } = store;
  port?.serve(
    server,
    createRequestHandler(observer, { path: '/', token: serve?.operatorToken }),
    observer.traffic,
  );
  const endpoint = serve?.url ?? reachableUrl(port?.url, node.urlsOf(id).peer);
  // Fails only if the node ends or its disk is full, and the node reports both itself.
  server.publish(id, endpoint === undefined ? [] : [endpoint]).catch(() => undefined);
  const failed = node.failed.catch((error: unknown) => Promise.reject(withAdvice(error, { id })));
  failed.catch(({ message }: Error) => warn(`${id} has stopped: ${message}`));
  warnOfLowMemory(node);
  let closed: Promise<void> | undefined;
  const close = async () => {
    try {
      await client.close();
      await node.close({ drain: async () => await port?.drain() });
    } finally {
      await Promise.all([node.stop(), port?.close()]).finally(() => observer.close());
    }
  };
  return {
    id,
    client,
    endpoint,
    failed,
    members: node.members,
    get leader() {
      return node.leader;
    },
    get isReady() {
      return closed === undefined && node.status().isReady;
    },
    transferLeadership: (to, limits) => node.members.transferLeadership(to, limits),
    status: async () => observer.status(),
    explain: () => observer.explain(),
    metrics: () => observer.metrics(),
    recording: (range) => observer.recording(range),
    requestHandler: async (handlerOptions) => createRequestHandler(observer, handlerOptions),
    async backup(file) {
      await checkAbsent(parseString(file, 'file'));
      await writeBackupFile(file, (await observer.backup(node.requestTimeoutMs)).body);
    },
    close: () => (closed ??= close()),
    [Symbol.asyncDispose]: () => (closed ??= close()),
  };
}

async function listen(
  serve: ServeOptions,
  id: string,
  { connectionsMax }: StoreSettings,
): Promise<ClientPort> {
  const { host = '127.0.0.1', tls } = parseKnown(serve, 'serve', serveNames);
  parseString(host, 'serve.host');
  parseInteger(serve.port, 'serve.port', 0, 65_535);
  parseUrls({ client: serve.url }, id);
  parseTokens(serve.operatorToken ?? [], 'serve.operatorToken');
  const tokens = parseTokens(serve.token ?? [], 'serve.token');
  if (tls !== undefined) checkTls(tls);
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
  const access = new ClientAccess(tokens);
  const port = new ClientPort({ tls, connectionsMax, checkToken: (header) => access.checkToken(header) });
  await port.listen(host, serve.port).catch((cause: Error) => {
    throw new TransportListenError(host, serve.port, cause);
  });
  return port;
}

function checkTls(tls: NonNullable<ServeOptions['tls']>): void {
  const { key, cert, ca } = parseKnown(tls, 'serve.tls', ['key', 'cert', 'ca']);
  try {
    // Node.js treats an empty `ca` as absent, and would then accept the certificates of all public authorities.
    if (!key || !cert || (ca !== undefined && !String(ca).includes('-----BEGIN')))
      throw new Error('one of them is not PEM');
    createSecureContext(tls);
  } catch (error) {
    throw new InvalidArgumentError(
      `serve.tls cannot be used (${describeThrown(error)}): key, cert and ca must be the contents of PEM files, not their paths`,
    );
  }
}

async function openObservedStore(options: EmbedOptions, settings: StoreSettings): Promise<ObservedStore> {
  const { id, cluster = 'synod', monitoring } = options;
  const machine = new KvStateMachine();
  const backup = (timeoutMs: number) => {
    const node = observer.attached();
    const source = { node: id, cluster, engine: node.engine };
    return node.retry((leftMs) => liveBackup(source, { node, machine }, leftMs), {
      timeoutMs,
    });
  };
  const { record, traces } = monitoring ?? {};
  const observer: StoreObserver = new StoreObserver({ id, cluster, record, traces, backup }, machine);
  const limits = sizeLimits(settings.requestBytesMax).transport;
  const prepared = await prepareApplicationNode(options, settings, { machineKind: storeKind, limits });
  const { platform } = prepared;
  try {
    const hooks = await observer.hooks(platform, prepared.onEvent);
    const store = await openStore(
      { ...prepared, ...hooks, onSubmit: (outcome) => observer.traceWrite(outcome) },
      { machine, settings },
    );
    observer.attach(store.node);
    observer.attachServer(store.server);
    return { ...store, observer };
  } catch (error) {
    await Promise.all([platform.transport.close(), platform.storage.close(), observer.close()]);
    throw error;
  }
}

/** Replaces a wildcard in the URL of the port by the host at which the peers reach this node. */
function reachableUrl(url: string | undefined, peer = 'ws://127.0.0.1'): string | undefined {
  return url?.replace(/\/\/(0\.0\.0\.0|\[::\]):/, `//${new URL(peer).hostname}:`);
}
