/** Repeats writes as "Repeating a write" in the README and the guarantees of the etcd API advise. */
import { once } from 'node:events';
import * as http from 'node:http';
import { json } from 'node:stream/consumers';
import { cleanUp } from '@synod/testing/internal/processes';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProcess, fetchJson, patientHeaders } from './cluster-process.js';

let cluster: ClusterProcess;

beforeAll(async () => {
  cluster = await ClusterProcess.start();
});

afterAll(cleanUp);

describe.each([
  {
    name: 'a compare-and-set',
    path: '/v1/kv/order/compare-and-set',
    bodyOf: (revision: number) => ({ expectedModRevision: revision, value: 'paid' }),
  },
  {
    name: 'a transaction',
    path: '/v3/kv/txn',
    bodyOf: (revision: number) => ({
      compare: [{ key: btoa('order'), target: 'MOD', result: 'EQUAL', mod_revision: revision }],
      success: [{ request_put: { key: btoa('order'), value: btoa('paid') } }],
    }),
  },
])('$name on the revision of a key', ({ path, bodyOf }) => {
  const succeeds = async (revision: number) => {
    const init = { method: 'POST', headers: patientHeaders, body: JSON.stringify(bodyOf(revision)) };
    return (await fetchJson<{ succeeded?: boolean }>(cluster.gatewayUrl + path, init)).succeeded === true;
  };

  it('is not applied again after an election, although the key was created anew with its old value', async () => {
    const revision = await cluster.put('order', 'open');
    // The client does not get this answer.
    expect(await succeeds(revision)).toBe(true);
    const leader = await cluster.leader();
    await cluster.kill(leader);
    await cluster.leader(leader);
    await fetchJson(`${cluster.gatewayUrl}/v1/kv/order`, { method: 'DELETE', headers: patientHeaders });
    await cluster.put('order', 'open');
    await cluster.restart(leader);

    expect(await succeeds(revision)).toBe(false);
    expect(await cluster.get('order')).toBe('open');
  });

  it('is applied once if the first attempt arrives after the repetition and a later change', async () => {
    const revision = await cluster.put('order', 'open');
    const headers = { ...patientHeaders, expect: '100-continue' };
    const first = http.request(cluster.gatewayUrl + path, { method: 'POST', headers });
    await once(first, 'continue');
    expect(await succeeds(revision)).toBe(true);
    await cluster.put('order', 'open');

    const [response] = await once(first.end(JSON.stringify(bodyOf(revision))), 'response');
    expect(await json(response)).not.toMatchObject({ succeeded: true });
    expect([response.statusCode, await cluster.get('order')]).toEqual([200, 'open']);
  });
});
