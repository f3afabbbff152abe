/** A member with a small heap makes its cluster refuse writes before the heap is full, and the operator can recover. */
import { connect } from '@synod/etcd-client';
import type { NodeStatusDocument } from '@synod/telemetry';
import { cleanUp, eventually, reservePorts, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, expect, test } from 'vitest';
import { fetchJson, Program, readJson } from './cluster-process.js';

afterAll(cleanUp);
const root = await temporaryDirectory('memory');
const base = await reservePorts(4);
const url = (n: number) => `http://127.0.0.1:${base + n}`;
const large = 0;
const small = 1;

test('writes through another member are refused before the heap of a member is full', async () => {
  const [other, first] = await Promise.all([
    start(large, [`--quota-backend-bytes=${2 ** 50}`]),
    start(small),
  ]);
  await other.printed('does not fit into the memory limit');
  // Keys are kept in the heap, and long ones fill it quickly.
  let keys = 0;
  const put = () => ({ requestPut: { key: btoa(`k${keys++}`.padEnd(8000, '.')) } });
  const putMany = () => call(large, 'kv/txn', { success: Array.from({ length: 16 }, put) });
  const fill = async () => {
    for (;;) await putMany();
  };
  await expect(fill()).rejects.toThrow(/the memory of the member m1 is full.*database space exceeded/);
  const client = connect(url(large));
  const refusal = await client
    .keys('k')
    .put('more', 1)
    .catch((error: unknown) => error);
  await client.close();
  expect(refusal).toMatchObject({
    code: 'NO_SPACE',
    message: expect.stringContaining('raise its memory limit'),
  });
  expect(String(refusal)).not.toContain('disk');
  const { problems } = await fetchJson<NodeStatusDocument>(`${url(small)}/v1/status`);
  expect(problems).toContainEqual({
    code: 'MEMORY_LOW',
    message: expect.stringMatching(/^heap memory is at \d+ MiB of 48 MiB.*\(\d+ keys\)/),
  });
  expect(await (await fetch(`${url(small)}/metrics`)).text()).toContain('synod_memory_low 1');

  await first.stop('SIGKILL');
  await start(small);
  const all = { key: btoa('k'), rangeEnd: btoa('l') };
  const { count } = await call(small, 'kv/range', { countOnly: true, ...all });
  const { header, deleted } = await call(small, 'kv/deleterange', all);
  expect(deleted).toBe(count);
  await call(small, 'kv/compaction', { revision: header.revision });
  // The deleted keys are freed only by a compaction at a later revision.
  const disarm = async () => {
    for (const alarm of (await call(small, 'maintenance/alarm', {})).alarms ?? [])
      await call(small, 'maintenance/alarm', { action: 'DEACTIVATE', ...alarm });
  };
  const later = await eventually(() => disarm().then(() => call(large, 'kv/txn', { success: [put()] })));
  await call(small, 'kv/compaction', { revision: later.header.revision });
  // The status changes with the next full collection, which these writes cause.
  await eventually(async () => {
    await putMany();
    expect(await fetchJson(`${url(small)}/v1/status`)).not.toHaveProperty('problems');
  });
});

async function start(n: number, flags: readonly string[] = []): Promise<Program> {
  const line = `etcd --name m${n} --data-dir ${root}/m${n} --listen-client-urls ${url(n)} --listen-peer-urls ${url(2 + n)} --initial-cluster m0=${url(2)},m1=${url(3)}`;
  const env = { NODE_OPTIONS: n === small ? '--max-old-space-size=48' : '' };
  const program = new Program([...line.split(' '), ...flags], { env });
  await program.printed('ready to serve client requests');
  return program;
}

async function call(n: number, route: string, body: object) {
  return await readJson<{
    header: { revision: string };
    count?: string;
    deleted?: string;
    alarms?: object[];
  }>(await fetch(`${url(n)}/v3/${route}`, { method: 'POST', body: JSON.stringify(body) }));
}
