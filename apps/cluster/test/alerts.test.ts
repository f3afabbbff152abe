/** In a real Prometheus, each alert must fire when its fault is caused and end when it is mended. Runs with SYNOD_LONG. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs/promises';
import * as net from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { grafanaDashboard } from '@synod/telemetry/monitoring';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { Program, reservePorts, temporaryDirectory } from './cluster-process.js';
import { IncidentCluster } from './incident-cluster.js';
import { incidents } from './incidents.js';
import { type Prometheus, startPrometheus } from './prometheus.js';

const isSkipped =
  process.env.SYNOD_LONG === undefined || spawnSync('prometheus', ['--version']).error !== undefined;
const patience = { timeout: 50_000, interval: 500 };
const alertsOf: Readonly<Record<string, readonly string[]>> = {
  'full disk': ['DiskFull', 'DiskFillingUp'],
  'slow disk': ['DiskSlow', 'DiskVerySlow'],
  'one-way partition': ['PeerDisconnected'],
  'wrong flags': ['NodeWithoutLeader', 'PeerDisconnected'],
  'expired certificate': ['CertificateExpires', 'CertificateExpiresSoon'],
  'clock step': ['ClocksDiffer'],
  'wiped node': ['Down', 'NoFailureTolerated'],
  'overloaded client': ['ClientsRefused'],
  'paused leader': ['Down'],
  'diverged replica': ['ReplicaDiverged'],
};
let prometheus: Prometheus;

describe.skipIf(isSkipped)('alerts of synod node', () => {
  let cluster: IncidentCluster;
  const signal = (ids: readonly string[], name: NodeJS.Signals) =>
    ids.map((id) => cluster.programs.get(id)?.child.kill(name));

  beforeAll(async () => {
    cluster = await IncidentCluster.start({ engine: process.env.SYNOD_ENGINE ?? 'raft' });
    prometheus = await startPrometheus([cluster.gatewayUrl, ...cluster.ids.map((id) => cluster.urlOf(id))]);
  });
  afterAll(() => Promise.all([cluster.stop(), prometheus.stop()]));

  it('none fires in a healthy cluster, and every chart of the Grafana dashboard has data', async () => {
    await send('POST', `${cluster.urlOf('n1')}/v3/kv/range`, '{"key":"YQ=="}');
    for (const [quoted] of JSON.stringify(grafanaDashboard()).matchAll(/(?<="expr":)".*?[^\\]"/g)) {
      const expr = JSON.parse(quoted).replace('$job', 'synod').replace('$__rate_interval', '1m');
      await expect.poll(() => prometheus.query(expr), { ...patience, message: expr }).not.toEqual([]);
    }
    await expect.poll(() => prometheus.query('ALERTS'), patience).toEqual([]);
  });

  for (const { name, inject, mend, isSkipped } of incidents)
    it.skipIf(isSkipped)(name, () =>
      expectAlerts(
        alertsOf[name] ?? ['OfThisIncident'],
        () => inject(cluster),
        (nodes) => mend(cluster, nodes),
      ),
    );

  it('paused majority', async () => {
    const leader = await cluster.nodeWith('leader');
    const followers = cluster.ids.filter((id) => id !== leader);
    const pause = () => {
      signal(followers, 'SIGSTOP');
      const headers = { 'synod-timeout-ms': '30000' };
      fetch(`${cluster.urlOf(leader)}/v1/kv/a`, { method: 'PUT', headers }).catch(() => {});
    };
    await expectAlerts(['NoLeader', 'WritesStalled'], pause, () => signal(followers, 'SIGCONT'));
  });

  it('short pause', () =>
    expectAlerts(['ProcessStalled'], async () => {
      signal(['n1'], 'SIGSTOP');
      await sleep(1_500);
      signal(['n1'], 'SIGCONT');
    }));

  it('changing leaders', () =>
    expectAlerts(['FrequentElections'], async () => {
      for (let count = 0; count < 6; count++)
        await send('POST', `${cluster.gatewayUrl}/v1/transfer-leadership`);
    }));

  it('stopped follower under load', async () => {
    const [leader, follower] = [await cluster.nodeWith('leader'), await cluster.nodeWith('follower')];
    const write = () => send('PUT', `${cluster.urlOf(leader)}/v1/kv/a`);
    const inject = async () => {
      await cluster.kill(follower);
      for (let round = 0; round < 101; round++) await Promise.all(Array.from({ length: 50 }, write));
    };
    await expectAlerts(['FollowerLags'], inject, () => cluster.restart(follower));
  });
});

describe.skipIf(isSkipped)('alerts of synod etcd', () => {
  const link = { delayMs: 0, flipsBits: false };
  let directory: string;
  let url: string;
  const call = (method: string, body: object) => send('POST', `${url}/v3/kv/${method}`, JSON.stringify(body));

  beforeAll(async () => {
    directory = await temporaryDirectory('alerts');
    const port = await reservePorts();
    const at = (offset: number) => `http://127.0.0.1:${port + offset}`;
    const proxies = [0, 1].map((member) =>
      faultyProxy(port + 20 + member, link).listen(port + 10 + member, '127.0.0.1'),
    );
    const members = [0, 1].map(
      (member) =>
        new Program([
          'etcd',
          `--name=m${member}`,
          `--data-dir=${directory}/m${member}`,
          `--listen-client-urls=${at(member)}`,
          `--advertise-client-urls=${at(member)}`,
          `--initial-advertise-peer-urls=${at(10 + member)}`,
          `--listen-peer-urls=${at(20 + member)}`,
          `--initial-cluster=m0=${at(10)},m1=${at(11)}`,
          '--quota-backend-bytes=1000000',
          '--snapshot-count=20',
        ]),
    );
    url = at(0);
    prometheus = await startPrometheus([at(0), at(1)]);
    const writer = setInterval(
      () => void call('deleterange', { key: 'A'.repeat(1000) }).catch(() => {}),
      200,
    );
    return async () => {
      clearInterval(writer);
      for (const { child } of members) child.kill('SIGKILL');
      await Promise.all([prometheus.stop(), ...members.map(({ ended }) => ended)]);
      for (const proxy of proxies) proxy.close();
      await fs.rm(directory, { recursive: true });
    };
  });

  it('large store', () =>
    expectAlerts(
      ['StoreNearQuota'],
      () => call('put', { key: 'YQ==', value: Buffer.alloc(960_000).toString('base64') }),
      async () =>
        call('compaction', { revision: JSON.parse(await call('put', { key: 'YQ==' })).header.revision }),
    ));

  it('slow link', () =>
    expectAlerts(
      ['NetworkSlow', 'WritesSlow'],
      () => (link.delayMs = 100),
      () => (link.delayMs = 0),
    ));

  it('flipped bits', () =>
    expectAlerts(
      ['FramesDamaged'],
      () => (link.flipsBits = true),
      () => (link.flipsBits = false),
    ));

  it('missing snapshot directory', async () => {
    const names = await fs.readdir(directory, { recursive: true });
    const snapshots = `${directory}/${names.find((name) => name.endsWith('snapshots'))}`;
    await expectAlerts(
      ['SnapshotsFailing'],
      () => fs.rename(snapshots, `${directory}/moved`),
      () => fs.rename(`${directory}/moved`, snapshots),
    );
  });
});

async function expectAlerts<Fault>(
  names: readonly string[],
  inject: () => Fault | Promise<Fault>,
  mend?: (fault: Fault) => unknown,
): Promise<void> {
  await expectFiring(names, false);
  const fault = await inject();
  await expectFiring(names, true).finally(() => mend?.(fault));
  await expectFiring(names, false);
  // An alert also disappears while its node is not scraped.
  await expect
    .poll(() => prometheus.query('min_over_time(up[3s]) == 0 or synod_server_has_leader == 0'), patience)
    .toEqual([]);
  await expectFiring(names, false);
}

/** Waits until each of the alerts has fired, or until none of them fires. */
async function expectFiring(names: readonly string[], isFiring: boolean): Promise<void> {
  const check = async (name: string) => {
    const series = await prometheus.query(`ALERTS{alertname="Synod${name}", alertstate="firing"}`);
    expect(series.length > 0, name).toBe(isFiring);
  };
  await Promise.all(names.map((name) => vi.waitFor(() => check(name), patience)));
}

async function send(method: string, url: string, body = ''): Promise<string> {
  return await (await fetch(url, { method, body })).text();
}

/** Only chunks that are longer than a handshake are damaged, so that the nodes can reconnect. */
function faultyProxy(port: number, link: { delayMs: number; flipsBits: boolean }): net.Server {
  const forward = (from: net.Socket, to: net.Socket) => {
    let written: Promise<unknown> = Promise.resolve();
    from.on('error', () => {}).on('close', () => to.destroy());
    from.on('data', (chunk: Buffer) => {
      if (link.flipsBits && chunk.length > 700) chunk[500] = chunk.readUInt8(500) ^ 1;
      written = Promise.all([written, sleep(link.delayMs)]).then(() => to.write(chunk));
    });
  };
  return net.createServer({ noDelay: true }, (client) => {
    const server = net.connect({ port, host: '127.0.0.1', noDelay: true });
    forward(client, server);
    forward(server, client);
  });
}
