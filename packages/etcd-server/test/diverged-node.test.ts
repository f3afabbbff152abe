/** What happens to the calls of a follower when its state is found to differ from that of the other nodes. */

import type { ServerResponse } from 'node:http';
import { setImmediate } from 'node:timers/promises';
import { ManualClock, MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { deferred, invariant } from '@synod/core/toolkit';
import type { Call, Wire } from '@synod/etcd-client/internal/wire';
import { memoryPlatform } from '@synod/node';
import { parseSettings } from '@synod/node/internal';
import { expect, it, onTestFinished, vi } from 'vitest';
import { etcdError } from '../src/errors.js';
import type { OpenStore } from '../src/etcd-server.js';
import { StoreHost } from '../src/host/store-host.js';
import type { HttpRequest } from '../src/http/http-request.js';
import { encodeControl } from '../src/kv/index.js';
import { keyRoutes } from '../src/rest/key-routes.js';
import { encodePut } from './kv/support/encoders.js';

const founders = ['n1', 'n2', 'n3'];
const call = { metadata: () => undefined } as unknown as Call;
const command = encodePut({ key: 'a', value: '' });
const put = ({ server }: OpenStore) => server.backend.kv.write(() => command);

/** Returns a cluster with a wrong follower, one second before the first comparison of the states. */
async function startCluster() {
  const clock = new ManualClock();
  const network = new MemoryNetwork();
  const settings = parseSettings({}, 'store', { program: 'library' });
  const stores = await Promise.all(
    founders.map(async (id, at) => {
      const storage = new MemoryNodeStorage(`${at + 1}`.repeat(32));
      const platform = { ...memoryPlatform(id, network, storage), clock };
      const store = await new StoreHost({ id, settings }).open({ platform, founders });
      onTestFinished(() => store.node.stop());
      return store;
    }),
  );
  const pass = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += 10) {
      clock.advance(10);
      await setImmediate();
    }
  };
  await pass(9000);
  const [leader, wrong] = [true, false].map((leads) => stores.find(({ node }) => node.isLeader === leads));
  invariant(leader !== undefined && wrong !== undefined, 'there is a leader');
  wrong.machine.apply(0, command);
  const untilDiverged = async () => {
    await pass(2000);
    expect(wrong.node.divergence).toBeDefined();
  };
  return { leader, wrong, pass, untilDiverged };
}

/** Delays the next call of a node to a peer, until the returned function is called. */
function delayNextCall({ node: { peers } }: OpenStore): () => void {
  const { promise, resolve } = deferred();
  const callFor = peers.callFor.bind(peers);
  vi.spyOn(peers, 'callFor').mockImplementationOnce((...given) => promise.then(() => callFor(...given)));
  return resolve;
}

async function watch({ server }: OpenStore) {
  const sink = { write: vi.fn(() => true), end: vi.fn() };
  const range = { key: Buffer.from('a'), rangeEnd: Buffer.from('b') };
  const request = { createRequest: { ...range, startRevision: 0, watchId: 0n, filters: [] } };
  await server.services.Watch.Watch(sink, call).onMessage(request as unknown as Wire<'WatchRequest'>);
  expect(sink.write.mock.calls).toMatchObject([[{ created: true }]]);
  sink.write.mockClear();
  return sink;
}

it.each(['keys', 'fences'])('an open write has an unknown outcome if the %s are wrong', async (part) => {
  const { leader, wrong, pass, untilDiverged } = await startCluster();
  const deliver = delayNextCall(wrong);
  const outcome = put(wrong).catch((error: unknown) => error);
  await untilDiverged();
  const entries = [wrong.server.backend.kv.fence(undefined)];
  if (part === 'fences') wrong.machine.apply(0, encodeControl({ type: 'setMetadata', entries }));
  deliver();
  await pass(500);
  expect(leader.machine.get('a')).toBeDefined();
  expect(await outcome).toMatchObject({ code: 'OUTCOME_UNKNOWN', effect: 'unknown' });
});

it('a new write is refused before it is checked against the state', async () => {
  const { wrong, untilDiverged } = await startCluster();
  await untilDiverged();
  const create = vi.fn(() => command);
  await expect(wrong.server.backend.write(call, () => true, create)).rejects.toBe(wrong.node.divergence);
  expect(create).not.toHaveBeenCalled();
});

it('a stale read is refused during a long command too', async () => {
  const { wrong, untilDiverged } = await startCluster();
  await untilDiverged();
  vi.spyOn(wrong.machine, 'isApplying', 'get').mockReturnValue(true);
  await expect(wrong.server.backend.kv.readable()).rejects.toBe(wrong.node.divergence);
});

it('a stale read of the REST API is refused', async () => {
  const { wrong, untilDiverged } = await startCluster();
  await untilDiverged();
  const routes = keyRoutes(() => ({ store: wrong.server.backend, node: wrong.node.id }), 'client');
  const get = routes.find(({ method, path }) => method === 'GET' && path === '/v1/kv/*');
  const query = new URLSearchParams('consistency=stale');
  const request = { rest: 'a', query, header: (_) => undefined, waitedMs: 0 } as HttpRequest;
  await expect(get?.handler(request, {} as ServerResponse)).rejects.toBe(wrong.node.divergence);
});

it('an idle watch is ended', async () => {
  const { wrong, untilDiverged } = await startCluster();
  const sink = await watch(wrong);
  await untilDiverged();
  expect(sink.end).toHaveBeenCalledWith(etcdError('corrupt'));
});

it('a watch gets no events while the mark is being stored', async () => {
  const { leader, wrong, pass, untilDiverged } = await startCluster();
  const sink = await watch(wrong);
  Object.assign(wrong.node.platform.storage.incarnations, { mark: () => new Promise(() => {}) });
  await untilDiverged();
  await Promise.all([put(leader), pass(500)]);
  expect(sink.write).not.toHaveBeenCalled();
  expect(sink.end).toHaveBeenCalledWith(etcdError('corrupt'));
});
