/** One short path through `synod demo` and one through `synod etcd`. Needs nothing but Node.js. */

import { cleanUp, reserveAddress, temporaryDirectory } from '@synod/testing/internal/processes';
import { Etcd3 } from 'etcd3';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { ClusterProcess, Program } from './cluster-process.js';

describe('synod demo', () => {
  let cluster: ClusterProcess;

  beforeAll(async () => {
    cluster = await ClusterProcess.start();
  });

  afterAll(cleanUp);

  it('serves the dashboard', async () => {
    const page = await (await fetch(`${cluster.gatewayUrl}/`)).text();
    const [, script = ''] = /src="\.(\/assets\/[^"]+\.js)"/.exec(page) ?? [];
    const asset = await fetch(`${cluster.gatewayUrl}${script}`);
    expect(asset.headers.get('content-type')).toMatch(/^text\/javascript/);
    await asset.body?.cancel();
  });

  it('continues with writes and reads after the leader is killed, and the restarted node catches up', async () => {
    const leader = await cluster.leader();
    await cluster.fill(0, 50);
    await cluster.kill(leader);
    await cluster.fill(50, 100);
    for (let count = 0; count < 20; count++) expect(await cluster.get('key-99')).toBe('value-99');
    const { picks } = await cluster.node(leader);
    for (let count = 0; count < 20; count++) await cluster.get('key-1');
    expect((await cluster.node(leader)).picks).toBe(picks);
    await cluster.restart(leader);
    expect(await cluster.hashes()).toHaveLength(1);
  });
});

it('synod etcd serves a gRPC client, and keeps its keys when it is killed', async () => {
  onTestFinished(cleanUp);
  const url = `http://${await reserveAddress()}`;
  const peerUrl = `http://${await reserveAddress()}`;
  const flags = [`--listen-client-urls=${url}`, `--listen-peer-urls=${peerUrl}`];
  const member = new Program(['etcd', `--data-dir=${await temporaryDirectory('etcd')}`, ...flags]);
  const connect = async () => {
    await member.printed('ready to serve client requests');
    const client = new Etcd3({ hosts: url });
    onTestFinished(() => client.close());
    return client;
  };
  await (await connect()).put('colour').value('green');
  await member.stop();
  member.start();
  expect(await (await connect()).get('colour')).toBe('green');
});
