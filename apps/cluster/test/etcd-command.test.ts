/** `synod etcd` as real processes: members, ports, certificates, and the protection that all interfaces share. */
import { once } from 'node:events';
import * as fs from 'node:fs/promises';
import * as http from 'node:http';
import * as http2 from 'node:http2';
import * as path from 'node:path';
import { afterReading } from '@synod/etcd-client/internal/wire';
import type { ExplainDocument, NodeStatusDocument } from '@synod/telemetry';
import {
  cleanUp,
  eventually,
  killSubprocesses,
  reservePorts,
  temporaryDirectory,
  waitFor,
} from '@synod/testing/internal/processes';
import { createAuthority, issueCertificate } from '@synod/transport-ws/certificates';
import { afterAll, afterEach, expect, test } from 'vitest';
import { fetchJson, Program, readJson, runSynod } from './cluster-process.js';
import { healthy } from './real-etcd.js';
import { revocationList } from './revocation.js';

interface Member {
  readonly ID: string;
  readonly name?: string;
}

const root = await temporaryDirectory('etcd');
afterEach(killSubprocesses);
afterAll(cleanUp);
const base = await reservePorts(99);
const clientUrl = (n: number, scheme = 'http') => `${scheme}://127.0.0.1:${base + n}`;
const peerUrl = (n: number) => clientUrl(50 + n, 'https');
const authority = createAuthority({ name: 'test', days: 90 });
const issue = (commonName: string, ...dnsNames: string[]) =>
  issueCertificate(authority, { commonName, dnsNames, ipAddresses: ['127.0.0.1'], days: 90 });
const ca = await fileWith('ca.pem', authority.cert);
const memberPem = await fileWith('member.pem', Object.values(issue('member')).join(''));
const peerTls = (pem: string) =>
  `--peer-cert-file ${pem} --peer-key-file ${pem} --peer-trusted-ca-file ${ca}`;

test('members are added, promoted, moved and removed', async () => {
  const common = `${peerTls(memberPem)} --peer-cert-allowed-cn member --max-request-bytes 6000000`;
  const joining = (n: number) =>
    `${common} --initial-cluster-state existing --initial-cluster m1=${peerUrl(1)},m${n}=${peerUrl(n)}`;
  const change = (n: number, verb: string, body: object = {}) =>
    post<{ member: Member; members: Member[] }>(n, `cluster/member/${verb}`, body);
  const first = await logged(startMember(1, common));
  const { ID } = (await change(1, 'add', { peerURLs: [peerUrl(2)] })).member;
  await expect(change(1, 'add', { peerURLs: [peerUrl(2)] })).rejects.toThrow('already exists');
  await expect(change(1, 'add', { peerURLs: ['m3'] })).rejects.toThrow('URLs are invalid');
  await expect(change(1, 'add', { peerURLs: [peerUrl(3)] })).rejects.toThrow('unhealthy');
  await expect(change(1, 'remove', { ID: '1' })).rejects.toThrow('member not found');

  const intruder = startMember(
    2,
    `${joining(2)} ${peerTls(await fileWith('other.pem', Object.values(issue('other')).join('')))}`,
  );
  await logged(first, 'its common name is not member');
  await stop(intruder);
  const second = await logged(startMember(2, joining(2)));
  await post(2, 'kv/put', { key: 'YQ==', value: 'A'.repeat(6_000_000) });

  const learner = (await change(2, 'add', { peerURLs: [peerUrl(3)], isLearner: true })).member;
  await expect(change(2, 'promote', learner)).rejects.toThrow('in sync with leader');
  await logged(startMember(3, joining(3)));
  await change(2, 'promote', learner);

  await stop(second);
  await change(1, 'update', { ID, peerURLs: [peerUrl(4)] });
  await logged(
    startMember(2, `${common} --listen-peer-urls ${peerUrl(5)},${peerUrl(4)} --initial-cluster ignored`),
  );
  await waitFor(
    'all connections',
    async () =>
      (await (await fetch(`${clientUrl(2)}/metrics`)).text()).match(/peer_connected.* 1$/gm)?.length === 2,
  );
  const { members } = await change(2, 'list');
  expect(members).toContainEqual({ ID, name: 'm2', peerURLs: [peerUrl(4)], clientURLs: [clientUrl(2)] });

  expect(
    (
      await change(
        3,
        'remove',
        members.find(({ name }) => name === 'm1'),
      )
    ).members,
  ).toHaveLength(2);
  expect(await first.ended).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('permanently removed'),
  });
  expect(await post(3, 'kv/range', { key: 'YQ==', count_only: true })).toMatchObject({ count: '1' });
});

test('a member that has lost its directory is refused, and can be added again', async () => {
  const founders = [31, 32, 33].map((n) => `m${n}=${peerUrl(n)}`);
  const flags = `${peerTls(memberPem)} --initial-cluster ${founders.join()}`;
  const lost = startMember(33, flags);
  await Promise.all([lost, startMember(31, flags), startMember(32, flags)].map((each) => logged(each)));
  const { members } = await post<{ members: Member[] }>(33, 'cluster/member/list', {});
  await stop(lost);
  const replaced = `${flags} --data-dir ${path.join(root, 'new-disk')}`;
  expect(await startMember(33, replaced).ended).toMatchObject({ code: 11 });
  const explain = async () => await readJson<ExplainDocument>(await fetch(`${clientUrl(31)}/v1/explain`));
  await expect
    .poll(async () => (await explain()).findings[0])
    .toMatchObject({ code: 'DATA_LOST', nodes: ['m33'] });
  const { nodes } = await explain();
  expect(nodes.map(({ id }) => id).sort()).toEqual(['m31', 'm32', 'm33']);
  await post(31, 'cluster/member/remove', { ID: members.find(({ name }) => name === 'm33')?.ID });
  await post(31, 'cluster/member/add', { peerURLs: [peerUrl(33)] });
  await logged(startMember(33, `${replaced} --initial-cluster-state existing`));
});

test('an added member is admitted at its first start, and is refused after it has lost its directory', async () => {
  const tls = peerTls(memberPem);
  const existing = (n: number, other: number) =>
    `${tls} --initial-cluster-state existing --initial-cluster m${other}=${peerUrl(other)},m${n}=${peerUrl(n)}`;
  const add = async (n: number) =>
    (await post<{ member: Member }>(34, 'cluster/member/add', { peerURLs: [peerUrl(n)], isLearner: true }))
      .member;
  const firstFlags = `${tls} --max-learners 2`;
  const first = await logged(startMember(34, firstFlags));
  const lost = await add(35);
  await add(36);
  await stop(await logged(startMember(35, existing(35, 34))));
  await logged(startMember(36, existing(36, 34)));

  // Only m36 answers. It has never met m35, so it knows the disk of m35 only from the log.
  await stop(first);
  const wiped = `${existing(35, 36)} --data-dir ${path.join(root, 'wiped-learner')}`;
  expect(await startMember(35, wiped).ended).toMatchObject({
    code: 11,
    stderr: expect.stringContaining('has already been bootstrapped'),
  });

  // The same name and URL get a new id.
  await logged(startMember(34, firstFlags));
  await post(34, 'cluster/member/remove', lost);
  const again = await add(35);
  await logged(startMember(35, wiped));
  await post(34, 'cluster/member/promote', again);
  await post(35, 'kv/put', { key: 'YQ==', value: 'YQ==' });
});

test('the only voter is refused on an empty directory, even if no member can reach it', async () => {
  const tls = peerTls(memberPem);
  const existing = `${tls} --initial-cluster-state existing --initial-cluster m37=${peerUrl(37)},m38=${peerUrl(38)}`;
  const founder = await logged(startMember(37, tls));
  await post(37, 'cluster/member/add', { peerURLs: [peerUrl(38)], isLearner: true });
  await logged(startMember(38, existing));
  await stop(founder);
  const wiped = `${existing} --data-dir ${path.join(root, 'wiped')} --listen-peer-urls ${peerUrl(39)}`;
  expect(await startMember(37, wiped).ended).toMatchObject({
    code: 11,
    stderr: expect.stringContaining('has already been bootstrapped'),
  });
});

test('every listener enforces its rules, and REST needs root once authentication is enabled', async () => {
  const allowed = issue('a', 'app');
  const revoked = issue('b', 'app');
  const socketPath = path.join(root, 'socket');
  const member = await logged(
    startMember(
      10,
      `--listen-client-urls ${clientUrl(10)},${clientUrl(10, 'https')},unix://${socketPath} --listen-metrics-urls ${clientUrl(11)} ` +
        `--cert-file ${memberPem} --key-file ${memberPem} --trusted-ca-file ${ca} --client-cert-allowed-hostname app ` +
        `--client-crl-file ${await fileWith('crl', revocationList([revoked.cert]))} --peer-auto-tls --bcrypt-cost 4 --host-whitelist 127.0.0.1`,
    ),
  );
  expect(await grpcStatus(clientUrl(10))).toBe('0');
  expect(await grpcStatus(clientUrl(10, 'https'), {}, allowed)).toBe('0');
  for (const certificate of [{}, revoked, issue('c', 'other')])
    expect(await grpcStatus(clientUrl(10, 'https'), {}, certificate)).toBeUndefined();
  await fileWith('crl', revocationList([revoked.cert], false));
  expect(await grpcStatus(clientUrl(10, 'https'), {}, allowed), 'with an unusable list').toBeUndefined();
  for (const [host, statusCode] of [
    ['127.0.0.1', 200],
    ['rebound.example', 421],
  ] as const) {
    const [response] = await once(http.get({ socketPath, path: '/version', headers: { host } }), 'response');
    expect(response.resume().statusCode).toBe(statusCode);
  }
  expect(await (await fetch(`${clientUrl(11)}/metrics`)).text()).toContain('etcd_server_is_leader 1');
  expect((await fetch(`${clientUrl(11)}/v1/kv`)).status).toBe(404);

  const events = (authorization: string) =>
    fetch(`${clientUrl(10)}/v1/events`, { headers: { authorization } });
  const anonymous = await events('');
  await enableAuthentication(10);
  await expect(anonymous.text()).rejects.toThrow('terminated');
  const login = async (name: string) =>
    (await post<{ token: string }>(10, 'auth/authenticate', { name, password: 'secret' })).token;
  const tokens = ['', await login('guest'), await login('root')];
  for (const route of [
    'kv',
    'history?key=a',
    'changes',
    'leases',
    'log',
    'backup',
    'members',
    'events',
    'explain',
    'log-level',
    'status?hash',
  ]) {
    const answers = tokens.map((authorization) =>
      fetch(`${clientUrl(10)}/v1/${route}`, { headers: { authorization } }),
    );
    expect(
      (await Promise.all(answers)).map(({ status }) => status),
      route,
    ).toEqual([401, 401, 200]);
  }
  const publicStatus = await (await fetch(`${clientUrl(10)}/v1/status`)).json();
  expect(publicStatus).toMatchObject({ signals: { traffic: { clients: [] } } });

  const authorization = await login('root');
  const ofRoot = await events(authorization);
  await post(10, 'auth/user/grant', { user: 'guest', role: 'root' }, { authorization });
  const ofGuest = await events(await login('guest'));
  await post(10, 'auth/user/revoke', { name: 'guest', role: 'root' }, { authorization });
  await expect(ofGuest.text()).rejects.toThrow('terminated');
  await stop(member);
  await expect(ofRoot.text(), 'ends normally').resolves.toContain('leaderChanged');
});

test('size limit, quota, alarms and permissions hold for REST on leader and follower', async () => {
  const numbers = [43, 44];
  const limits = '--max-request-bytes 20000 --quota-backend-bytes 100000';
  const flags = `--peer-auto-tls --bcrypt-cost 4 ${limits} --initial-cluster ${numbers.map((n) => `m${n}=${peerUrl(n)}`).join()}`;
  await Promise.all(numbers.map((n) => logged(startMember(n, flags))));
  let authorization = '';
  const send = async (n: number, method: string, route: string, body: string | null = null) =>
    (await fetch(`${clientUrl(n)}/v1/${route}`, { method, body, headers: { authorization } })).status;
  const setAlarm = (action: string, alarm: string, memberID?: string) =>
    post(43, 'maintenance/alarm', { action, alarm, memberID });
  for (const n of numbers) {
    expect(await send(n, 'PUT', 'kv/a', 'x'.repeat(20_001))).toBe(413);
    const statuses = await Promise.all(
      Array.from({ length: 20 }, () => send(n, 'PUT', 'kv/a', 'x'.repeat(10_000))),
    );
    expect(statuses.filter((status) => status !== 507).length).toBeLessThanOrEqual(11);
    expect(await send(n, 'POST', 'kv/b/compare-and-set', '{"absent":true,"value":""}')).toBe(507);
    expect(await send(n, 'DELETE', 'kv/a')).toBe(200);
    const { alarms, header } = await post<{ alarms: { memberID: string }[]; header: { revision: string } }>(
      n,
      'maintenance/alarm',
      {},
    );
    expect(alarms).toMatchObject([{ alarm: 'NOSPACE' }]);
    await post(n, 'kv/compaction', { revision: header.revision });
    await setAlarm('DEACTIVATE', 'NOSPACE', alarms[0]?.memberID);
  }
  await setAlarm('ACTIVATE', 'CORRUPT', '1');
  for (const route of ['kv/a', 'kv', 'kv?consistency=stale', 'history?key=a', 'changes', 'leases'])
    expect(await send(43, 'GET', route), route).toBe(503);
  await setAlarm('DEACTIVATE', 'CORRUPT', '1');

  await post(43, 'auth/role/add', { name: 'a' });
  await post(43, 'auth/role/grant', {
    name: 'a',
    perm: { permType: 2, key: btoa('a'), range_end: btoa('b') },
  });
  await post(43, 'auth/user/add', { name: 'app', password: 'secret' });
  await post(43, 'auth/user/grant', { user: 'app', role: 'a' });
  await enableAuthentication(43);
  authorization = (
    await post<{ token: string }>(44, 'auth/authenticate', { name: 'app', password: 'secret' })
  ).token;
  for (const n of numbers) {
    for (const request of [
      'PUT kv/%',
      'GET kv/%',
      'GET kv?prefix=%',
      'GET history?key=%',
      'GET changes?prefix=%',
      'DELETE kv/%',
    ]) {
      const [method = '', route = ''] = request.split(' ');
      const statuses = [
        await send(n, method, route.replace('%', 'a')),
        await send(n, method, route.replace('%', 'b')),
      ];
      expect(statuses, request).toEqual([200, 401]);
    }
  }
});

test('commands, offline too, and the gateway use the names of members, and pass a login on', async () => {
  const flags = `--peer-auto-tls --bcrypt-cost 4 --initial-cluster m45=${peerUrl(45)},m46=${peerUrl(46)}`;
  const members = [45, 46].map((n) => startMember(n, `${flags} --record ${root}/recordings`));
  await Promise.all(members.map((member) => logged(member)));
  const { memberId } = await readJson<{ memberId: string }>(await fetch(`${clientUrl(45)}/v1/status`));
  await start(`gateway --listen ${base + 47} --nodes ${memberId}=${clientUrl(45)}`).printed('gateway at');
  const gateway = clientUrl(47);
  await expect
    .poll(() => fetchJson(`${gateway}/v1/health`).catch(() => {}))
    .toMatchObject({ healthy: true, healthyNodes: 2 });
  for (const command of ['transfer-leadership m46', 'member list', 'status', 'explain']) {
    const { stdout, stderr } = await runSynod([...command.split(' '), '--endpoint', gateway]);
    expect(stdout, stderr).toMatch(/m46/);
    expect(stdout).not.toContain(memberId);
  }
  for (const command of ['put a b', `backup ${root}/named.backup`, `recording ${root}/named.synodrec`]) {
    const { stdout } = await runSynod([...command.split(' '), '--endpoint', clientUrl(45)]);
    expect(stdout).toMatch(/(by|from) m45/);
    expect(stdout).not.toContain(memberId);
  }

  await enableAuthentication(47);
  const { token } = await post<{ token: string }>(47, 'auth/authenticate', {
    name: 'root',
    password: 'secret',
  });
  const headers = { 'grpc-metadata-token': token };
  for (const route of ['kv', 'members', 'log', 'backup']) {
    const responses = await Promise.all(
      [{}, { headers }].map((init) => fetch(`${gateway}/v1/${route}`, init)),
    );
    expect(
      responses.map(({ status }) => status),
      route,
    ).toEqual([401, 200]);
  }
  await expect
    .poll(async () => (await (await fetch(`${gateway}/v1/cluster`)).text()).match(/"needsLogin":true/g))
    .toHaveLength(2);
  const received = ['', ''];
  for (const [at, init] of [{}, { headers }].entries())
    http.get(`${gateway}/v1/cluster/events`, init, (events) =>
      events.on('error', () => {}).on('data', (chunk) => (received[at] += chunk)),
    );
  await fetch(`${gateway}/v1/transfer-leadership?to=m45`, { method: 'POST', headers });
  await fetch(`${gateway}/v1/transfer-leadership?to=m46`, { method: 'POST', headers });
  const { engine } = await readJson<{ engine: { term: number } }>(await fetch(`${clientUrl(46)}/v1/status`));
  const change = new RegExp(`"node":"m45".*"leaderChanged".*"term":${engine.term}\\b`);
  await expect.poll(() => received[1]).toMatch(change);
  expect(received[0]).not.toMatch(change);
  expect(received.join()).not.toContain(memberId);

  await Promise.all(members.map((member) => member.stop()));
  for (const command of [
    `replay ${root}/named.synodrec`,
    `wal dump ${root}/m45`,
    `backup ${root}/offline.backup --data ${root}/m45 --accept-data-loss`,
    `recover-quorum --data ${root}/m45 --members m45`,
  ]) {
    const { stdout, stderr } = await runSynod(command.split(' '));
    expect(stdout, stderr).toMatch(/(?<!\/)m4[56]/);
    expect(stdout).not.toContain(memberId);
  }
});

test('the start of authentication stops REST requests in flight, and those to a restarted member', async () => {
  const numbers = [40, 41, 42];
  const flags = `--peer-auto-tls --bcrypt-cost 4 --initial-cluster ${numbers.map((n) => `m${n}=${peerUrl(n)}`).join()}`;
  const late = startMember(40, flags);
  const others = [startMember(41, flags), startMember(42, flags)] as const;
  await Promise.all([late, ...others].map((member) => logged(member)));
  // A follower admits this request before authentication is enabled, and forwards it afterwards.
  const follower = await waitFor('a follower', async () => {
    for (const n of [41, 42]) {
      const status = await (await fetch(`${clientUrl(n)}/v1/status`)).text();
      if (!status.includes('"role":"leader"')) return n;
    }
    return undefined;
  });
  const delayed = http.request(`${clientUrl(follower)}/v1/kv/a`, {
    method: 'PUT',
    headers: { expect: '100-continue' },
  });
  await once(delayed, 'continue');
  await enableAuthentication(41);
  const [refusal] = await once(delayed.end('value'), 'response');
  expect(refusal.resume().statusCode).toBe(401);
  await stop(late);
  for (const { child } of others) child.kill('SIGSTOP');
  await logged(startMember(40, flags), 'listening for peers');
  for (const route of ['log', 'events', 'kv?consistency=stale'])
    expect((await fetch(`${clientUrl(40)}/v1/${route}`)).ok, route).toBe(false);
  const answers = ['GET kv', 'GET backup', 'PUT kv/a', 'DELETE members/a'].map((request) => {
    const [method = '', route] = request.split(' ');
    return waitFor(request, async () => {
      const { status } = await fetch(`${clientUrl(40)}/v1/${route}`, { method });
      return [503, 504].includes(status) ? undefined : status;
    });
  });
  for (const { child } of others) child.kill('SIGCONT');
  expect(await Promise.all(answers)).toEqual([401, 401, 401, 401]);
});

test('without a quorum, a restarted synod node serves its state only if its log does not enable authentication', async () => {
  const peers = [21, 22].map((n) => `n${n}=ws://127.0.0.1:${base + 50 + n}`);
  const startNode = (n: number) =>
    start(
      `node --id n${n} --cluster c --peers ${peers.join()} --client-listen ${base + n} --data ${root}/n${n}`,
    );
  let first = startNode(21);
  for (const isEnabled of [false, true]) {
    const second = startNode(22);
    await healthy(clientUrl(21));
    await post(21, 'kv/put', { key: 'YQ==' });
    if (isEnabled) await enableAuthentication(21);
    await Promise.all([first.stop(), second.stop()]);
    first = startNode(21);
    await eventually(() => fetchJson(`${clientUrl(21)}/version`));
    for (const route of ['log', 'events', 'kv?consistency=stale'])
      expect((await fetch(`${clientUrl(21)}/v1/${route}`)).ok, route).toBe(!isEnabled);
  }
});

test('synod node with an id keeps more than 16 MiB of history with --keeps-history', async () => {
  start(
    `node --id n23 --cluster c --peers n23=ws://127.0.0.1:${base + 73} --client-listen ${base + 23} --data ${root}/n23 --keeps-history`,
  );
  await healthy(clientUrl(23));
  await waitFor('the setting in the log', async () =>
    /history/i.test(await (await fetch(`${clientUrl(23)}/v1/log`)).text()),
  );
  for (let count = 0; count < 24; count++)
    await post(23, 'kv/put', { key: 'YQ==', value: Buffer.alloc(2 ** 20, count).toString('base64') });
  expect(await post(23, 'kv/range', { key: 'YQ==', revision: 2, keys_only: true })).toMatchObject({
    count: '1',
  });
});

test('without a leader, root gets the diagnosis and no data with a password or an earlier token', async () => {
  const numbers = [23, 24];
  // With frequent snapshots, the restarted member knows the users before it has applied any entry.
  const flags = `--peer-auto-tls --bcrypt-cost 4 --snapshot-count 1 --initial-cluster ${numbers.map((n) => `m${n}=${peerUrl(n)}`).join()}`;
  const [first, second] = await Promise.all([logged(startMember(23, flags)), logged(startMember(24, flags))]);
  await enableAuthentication(23);
  const { token } = await post<{ token: string }>(23, 'auth/authenticate', {
    name: 'root',
    password: 'secret',
  });
  const basic = (user: string) => `Basic ${btoa(user)}`;
  const statusOf = async (route: string, authorization: string) =>
    (await fetch(`${clientUrl(23)}/v1/${route}`, { headers: { authorization, 'synod-timeout-ms': '200' } }))
      .status;
  for (const route of ['kv', 'log', 'events', 'backup', 'recording', 'status?hash'])
    expect(await statusOf(route, basic('root:secret')), route).toBe(401);
  const expectDiagnosis = async () => {
    await waitFor('authentication without a leader', async () => {
      const { needsLogin, engine } = await fetchJson<NodeStatusDocument>(`${clientUrl(23)}/v1/status`);
      return (needsLogin && engine?.leader === undefined) || undefined;
    });
    const credentials = [
      token,
      basic('root:secret'),
      basic('root:wrong'),
      basic('guest:secret'),
      'Basic !',
      '',
    ];
    // A restarted member answers 503 until it has read the users from its snapshot.
    const statuses = await waitFor('the users', async () => {
      const all = await Promise.all(credentials.map((each) => statusOf('explain', each)));
      expect(all.slice(2)).not.toContain(200);
      return all.includes(503) ? undefined : all;
    });
    expect(statuses).toEqual([200, 200, 401, 401, 401, 401]);
  };
  await second.stop('SIGKILL');
  await expectDiagnosis();
  await stop(first);
  await logged(startMember(23, flags), 'listening for peers');
  await expectDiagnosis();
  const commands = ['explain', 'status', 'top --interval-ms 100', 'log-level debug'].map((command) =>
    runSynod(`${command} --endpoint ${clientUrl(23)} --user root:secret`.split(' ')),
  );
  expect(await Promise.all(commands)).toMatchObject(commands.map(() => ({ code: 0 })));
});

test('--listen-client-http-urls separates HTTP from gRPC, and the metrics URLs serve the probes', async () => {
  const grpc = clientUrl(26);
  const web = clientUrl(27);
  const metrics = clientUrl(28);
  await logged(
    startMember(
      26,
      `--peer-auto-tls --listen-client-http-urls ${web} --listen-metrics-urls ${metrics} --feature-gates InitialCorruptCheck=true`,
    ),
  );
  expect([await grpcStatus(grpc), await grpcStatus(web)]).toEqual(['0', undefined]);
  const urls = [`${web}/livez`, `${metrics}/readyz/non_learner`, `${grpc}/version`, `${web}/v3/watch`];
  expect(await Promise.all(urls.map(async (url) => (await fetch(url)).status))).toEqual([200, 200, 404, 405]);
  const headers = {
    connection: 'Upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': btoa('sixteen byte key'),
  };
  const [, socket] = await once(http.get(`${web}/v3/watch`, { headers }), 'upgrade');
  // A text frame with a mask of zeros.
  const create = '{"create_request":{"key":"YQ=="}}';
  socket.write(Buffer.concat([Buffer.of(0x81, 0x80 | create.length, 0, 0, 0, 0), Buffer.from(create)]));
  expect(String(await once(socket, 'data'))).toContain('"created":true');
  socket.destroy();
});

test('the token of synod node also protects gRPC and JSON', async () => {
  const token = 'a-token-of-enough-length';
  await start(
    `node --id n1 --cluster c --peers n1=ws://127.0.0.1:${base + 70} --client-listen ${base + 20} --data ${root}/n1 --token-file ${await fileWith('token', token)}`,
  ).printed(/clients at/);
  const authorization = `Bearer ${token}`;
  expect(await grpcStatus(clientUrl(20))).toBe('16');
  expect(await grpcStatus(clientUrl(20), { authorization })).toBe('0');
  const put = (headers: Record<string, string>) => post(20, 'kv/put', { key: 'YQ==' }, headers);
  await expect(put({})).rejects.toThrow('401');
  await expect(put({ authorization, origin: 'http://other.example' })).rejects.toThrow('403');
  await put({ authorization });
  expect((await fetch(`${clientUrl(20)}/v1/kv/a`, { headers: { authorization } })).status).toBe(200);
});

test('a member that restarts lets calls wait, and answers diagnostics meanwhile', async () => {
  const numbers = [47, 48];
  const flags = `--peer-auto-tls --initial-cluster ${numbers.map((n) => `m${n}=${peerUrl(n)}`).join()}`;
  const members = await Promise.all(numbers.map((n) => logged(startMember(n, flags))));
  await Promise.all(members.map(stop));
  // Alone, the member cannot serve. The calls are made before the other member starts.
  startMember(47, flags);
  await waitFor('the status', () => fetch(`${clientUrl(47)}/v1/status`).catch(() => undefined));
  const calls = [grpcStatus(clientUrl(47), { hasleader: 'true' }), post(47, 'kv/put', { key: 'YQ==' })];
  startMember(48, flags);
  expect(await Promise.all(calls)).toMatchObject(['0', { header: { revision: '2' } }]);
});

function startMember(n: number, flags: string): Program {
  return start(
    `etcd --name m${n} --data-dir ${root}/m${n} --listen-client-urls ${clientUrl(n)} --listen-peer-urls ${peerUrl(n)} --election-timeout 1000 ${flags}`,
  );
}

function start(line: string): Program {
  return new Program(line.split(' '));
}

async function stop(program: Program): Promise<void> {
  expect((await program.stop('SIGINT')).code).toBe(0);
}

async function logged(program: Program, text = 'ready to serve client requests'): Promise<Program> {
  await program.printed(text);
  return program;
}

async function post<Document>(n: number, route: string, body: object, headers = {}): Promise<Document> {
  return await readJson(
    await fetch(`${clientUrl(n)}/v3/${route}`, { method: 'POST', body: JSON.stringify(body), headers }),
  );
}

async function enableAuthentication(n: number): Promise<void> {
  for (const name of ['root', 'guest']) await post(n, 'auth/user/add', { name, password: 'secret' });
  await post(n, 'auth/user/grant', { user: 'root', role: 'root' });
  await post(n, 'auth/enable', {});
}

/** Reads a key, and returns the gRPC status; `undefined` if the connection is refused. */
async function grpcStatus(url: string, metadata = {}, certificate = {}): Promise<unknown> {
  const session = http2.connect(url, { ca: authority.cert, ...certificate }).on('error', () => {});
  const stream = session.request({
    ':method': 'POST',
    ':path': '/etcdserverpb.KV/Range',
    'content-type': 'application/grpc',
    ...metadata,
  });
  const received: http2.IncomingHttpHeaders = {};
  for (const event of ['response', 'trailers'])
    stream.on(event, (headers) => Object.assign(received, headers));
  stream
    .on('error', () => {})
    .resume()
    .end(Uint8Array.of(0, 0, 0, 0, 3, 10, 1, 97));
  await new Promise((resolve) => stream.on('close', resolve));
  afterReading(() => session.destroy());
  return received['grpc-status'];
}

async function fileWith(name: string, content: string | Uint8Array): Promise<string> {
  const file = path.join(root, name);
  await fs.writeFile(file, content);
  return file;
}
