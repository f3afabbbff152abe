import { expect, it } from 'vitest';
import { formatMetrics, Histogram } from './format.js';

it('escapes labels, keeps zeros and leaves out metrics without a value', async () => {
  const text = await formatMetrics({
    synod_server_has_leader: false,
    synod_server_term: undefined,
    synod_transport_refusals_total: [],
    synod_client_refusals_total: Object.entries({ 'a"b\\c\n': 1, d: 0 }),
    etcd_mvcc_put_total: 1,
  });
  expect(text.split('\n').filter((line) => line !== '' && !line.startsWith('# HELP'))).toEqual([
    '# TYPE synod_server_has_leader gauge',
    'synod_server_has_leader 0',
    '# TYPE synod_client_refusals_total counter',
    'synod_client_refusals_total{reason="a\\"b\\\\c\\n"} 1',
    'synod_client_refusals_total{reason="d"} 0',
  ]);
});

it("writes cumulative buckets in seconds, also under etcd's name and label", async () => {
  const histogram = new Histogram();
  histogram.observe(50, 2);
  for (const ms of [20_000, -1, Number.NaN]) histogram.observe(ms);
  const text = await formatMetrics(
    { synod_transport_peer_round_trip_seconds: [['n2', histogram]] },
    { etcdNames: true },
  );
  expect(text.split('\n')).toEqual(
    expect.arrayContaining([
      'synod_transport_peer_round_trip_seconds_bucket{peer="n2",le="0.025"} 0',
      'synod_transport_peer_round_trip_seconds_bucket{peer="n2",le="0.05"} 2',
      'synod_transport_peer_round_trip_seconds_bucket{peer="n2",le="+Inf"} 3',
      'synod_transport_peer_round_trip_seconds_sum{peer="n2"} 20.1',
      'etcd_network_peer_round_trip_time_seconds_count{To="n2"} 3',
    ]),
  );
});
