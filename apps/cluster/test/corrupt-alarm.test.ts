/** The alarm `CORRUPT` of `synod etcd`, from the divergence of the leader to the documented recovery. */

import { KvStateMachine, numericIdOf } from '@synod/etcd-server/internal';
import {
  cleanUp,
  eventually,
  reservePorts,
  temporaryDirectory,
  waitFor,
} from '@synod/testing/internal/processes';
import { expect, onTestFinished, test, vi } from 'vitest';
import { readFlags } from '../src/config/flags.js';
import { readNodeOptions } from '../src/config/read-node-options.js';
import { startGateway } from '../src/gateway/gateway.js';
import { startNode } from '../src/node/node-host.js';
import { adviceAt, runPrinted } from './printed-commands.js';

const key = btoa('key');
const root = { name: 'root', password: 'secret' };
const cases = [
  ['raft', 'etcd'],
  ...(process.env.SYNOD_LONG
    ? [
        ['paxos', 'etcd'],
        ['raft', 'synod'],
      ]
    : []),
];

test.each(cases)(
  'root can log in, remove the diverged member and disarm the alarm (%s, as %s does)',
  async (engine, tool) => {
    const members = await startMembers(engine);
    let member = members[0];
    let authorization = '';
    const call = async (route: string, body: object = {}) => {
      const init = { method: 'POST', headers: { authorization }, body: JSON.stringify(body) };
      return (await (await fetch(`${member?.url}/v3/${route}`, init)).json()) as Record<string, unknown>;
    };
    // The first node that applies the put, which is the leader, stores another value.
    const { apply } = KvStateMachine.prototype;
    let faulty: KvStateMachine | undefined;
    vi.spyOn(KvStateMachine.prototype, 'apply').mockImplementation(function (
      this: KvStateMachine,
      index,
      command,
    ) {
      const at = Buffer.from(command).indexOf('value');
      if (at >= 0) faulty ??= this;
      return apply.call(
        this,
        index,
        at >= 0 && this === faulty ? Buffer.from(command).fill('V', at, at + 1) : command,
      );
    });
    await call('auth/user/add', root);
    await call('auth/user/grant', { user: 'root', role: 'root' });
    await call('auth/enable');
    authorization = String((await call('auth/authenticate', root)).token);
    await call('kv/put', { key, value: btoa('value') });

    const alarms = await waitFor('the alarm', async () => {
      for (member of members) {
        const { alarms } = await call('maintenance/alarm');
        if (alarms !== undefined) return alarms as { memberID: string }[];
      }
      return undefined;
    });
    expect(alarms).toMatchObject([{ alarm: 'CORRUPT' }]);
    const ID = alarms[0]?.memberID;
    member = members.find((each) => each.ID !== ID);
    authorization = String((await call('auth/authenticate', root)).token);
    for (const route of ['kv/range', 'kv/put', 'lease/grant', 'election/leader'])
      expect(await call(route, { key }), route).toMatchObject({ message: 'etcdserver: corrupt cluster' });
    const rest = (path: string, method = 'GET') =>
      fetch(`${member?.url}/v1/${path}`, { method, headers: { authorization } });
    for (const response of [await rest('health'), await rest('backup')])
      expect([response.status, await response.text()]).toEqual([503, expect.stringContaining('CORRUPT')]);

    const nodes = [{ id: member?.name ?? '', url: member?.url ?? '' }];
    const gateway = await startGateway({ nodes, host: '127.0.0.1', port: 0, strategy: 'round-robin' });
    onTestFinished(() => gateway.close());
    await waitFor('the first poll', () => gateway.directory.nodes().some(({ reachable }) => reachable));
    const explained = await fetch(`${gateway.url}/v1/explain`, { headers: { authorization } });
    expect(await explained.text()).toContain('ALARM_CORRUPT');
    expect((await fetch(`${gateway.url}/v1/explain`)).status).toBe(401);
    expect((await fetch(`${gateway.url}/v1/balancer`, { method: 'POST', body: '{}' })).status).toBe(401);

    const advice = await adviceAt(gateway.url, 'ALARM_CORRUPT', { headers: { authorization } });
    const access = ['--endpoint', member?.url ?? '', '--user', 'root:secret'];
    const diverged = members.find((each) => each.ID === ID)?.name ?? '';
    expect(await runPrinted('alarm list', advice, ...access)).toBe(`CORRUPT of ${diverged}: active\n`);
    if (tool === 'synod') {
      await eventually(() => runPrinted('member remove', advice.replace('MEMBER', diverged), ...access));
      await runPrinted('alarm disarm', advice, ...access);
    } else {
      await waitFor('the removal', async () => (await call('cluster/member/remove', { ID })).members);
      await call('maintenance/alarm', { action: 'DEACTIVATE', ...alarms[0] });
    }
    expect(await call('kv/put', { key, prev_kv: true })).toMatchObject({ prev_kv: { value: btoa('value') } });
  },
);

async function startMembers(engine: string) {
  const data = await temporaryDirectory('corrupt');
  onTestFinished(cleanUp);
  const base = await reservePorts(14);
  const urlOf = (n: number) => `http://127.0.0.1:${base + n}`;
  const numbers = [1, 2, 3];
  const start = async (n: number) => {
    const flags = await readFlags('etcd', [], {
      ETCD_NAME: `m${n}`,
      ETCD_ENGINE: engine,
      ETCD_DATA_DIR: `${data}/m${n}`,
      ETCD_LISTEN_CLIENT_URLS: urlOf(10 + n),
      ETCD_LISTEN_PEER_URLS: urlOf(n),
      ETCD_INITIAL_CLUSTER: numbers.map((other) => `m${other}=${urlOf(other)}`).join(),
      ETCD_BCRYPT_COST: '4',
    });
    const options = await readNodeOptions(flags);
    const node = await startNode(options);
    onTestFinished(() => node.host.close());
    await node.host.publish(`m${n}`, node.clientUrls);
    return { ID: String(numericIdOf(options.id)), name: `m${n}`, url: node.clientUrls[0] ?? '' };
  };
  return await Promise.all(numbers.map(start));
}
