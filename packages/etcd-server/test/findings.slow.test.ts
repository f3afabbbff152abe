/** The findings of the embedded store about its clients, some of which appear only after several seconds. */
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { afterReading } from '@synod/etcd-client/internal/wire';
import { cleanUp, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { embed } from '../src/index.js';

afterAll(cleanUp);

it('reports refused clients, an alarm and a watcher that does not read, as findings and as metrics', async () => {
  await using store = await embed({
    id: 'n1',
    directory: await temporaryDirectory('findings'),
    serve: { port: 0 },
    quotaBytes: 4e6,
    autoDisarm: false,
  });
  const session = connectHttp2(store.endpoint ?? '').on('error', () => undefined);
  onTestFinished(() => afterReading(() => session.destroy()));
  const watch = session.request({
    ':method': 'POST',
    ':path': '/etcdserverpb.Watch/Watch',
    'content-type': 'application/grpc',
  });
  // A request to watch the key "a".
  watch.on('error', () => undefined).write(Uint8Array.of(0, 0, 0, 0, 5, 10, 3, 10, 1, 97));
  await once(watch.pause(), 'response');
  const put = (body: object) =>
    fetch(`${store.endpoint}/v3/kv/put`, { method: 'POST', body: JSON.stringify(body) });
  while ((await put({ key: btoa('a'), value: btoa('x'.repeat(500_000)) })).ok);

  const causes = async () => {
    await put({ key: btoa('b'), value: btoa('x'.repeat(1_600_000)) });
    return (await store.explain()).findings.map(({ cause }) => cause);
  };
  await expect
    .poll(causes, { timeout: 40_000, interval: 500 })
    .toEqual(
      expect.arrayContaining(
        [/alarm NOSPACE.*history/, /watch stream of 127.0.0.1/, /size limit.*client 127.0.0.1/].map((text) =>
          expect.stringMatching(text),
        ),
      ),
    );
  expect((await store.explain()).verdict).toBe('unavailable');
  const metrics = await store.metrics();
  for (const series of [
    'synod_kv_alarm{alarm="NOSPACE"}',
    'synod_client_watch_streams_behind',
    'synod_finding{code="CLIENTS_REFUSED"}',
  ])
    expect(metrics).toContain(`\n${series} 1\n`);
});

it.concurrent.for([
  { path: '/v3/kv/put', servesJson: false },
  { path: '/v2/keys/a', servesJson: true },
  { path: '/v3/kv/unknown', servesJson: true },
])(
  'reports a client that keeps asking for $path with servesJson $servesJson',
  async ({ path, servesJson }, test) => {
    const directory = await temporaryDirectory('findings');
    await using store = await embed({ id: 'n1', directory, serve: { port: 0 }, servesJson });
    const ask = async (target: string) => {
      const response = await fetch(`${store.endpoint}${target}`, { method: 'POST', body: '{}' });
      await response.text();
      return response.status;
    };
    const causes = async () => {
      test
        .expect([await ask('/v2/_catalog'), await ask(path), await ask('/favicon.ico')])
        .toEqual([404, 404, 404]);
      const { findings } = await store.explain();
      return findings.filter(({ code }) => code === 'CLIENTS_REFUSED').map(({ cause }) => cause);
    };
    await test.expect
      .poll(causes, { timeout: 20_000, interval: 500 })
      .toEqual([
        expect.stringMatching(`API of etcd that is missing.*below ${path.slice(0, 3)}.*client 127.0.0.1`),
      ]);
  },
);
