import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { cleanUp, reservePorts, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { ConflictError } from '../contracts/errors.js';
import { type NodeEvent, openNode } from '../index.js';
import { MemberService } from '../members/member-service.js';
import { openSystemNode, openSystemPlatform } from '../system.js';

afterAll(cleanUp);
const machine = {
  keptState: null,
  apply: () => {},
  snapshot: () => [],
  restore: () => ({ write: () => {}, finish: () => {} }),
};
const exposed = { n1: 'ws://192.0.2.1:7000' };

async function optionsOf(id: string) {
  return { id, directory: join(await temporaryDirectory('node'), id), machine };
}

it.each<[object, string, RegExp]>([
  [{ peers: exposed }, 'UNPROTECTED', /set token/],
  [{ token: import.meta.filename }, 'INVALID_ARGUMENT', /^token is the path of a file/],
  [{ peers: exposed, token: undefined, tls: undefined }, 'UNPROTECTED', /set token/],
  [{ peers: exposed, token: '' }, 'INVALID_ARGUMENT', /token/],
  [{ peers: exposed, token: false }, 'INVALID_ARGUMENT', /token/],
  [{ peers: exposed, token: null }, 'INVALID_ARGUMENT', /token/],
  [{ peers: exposed, tls: false }, 'INVALID_ARGUMENT', /tls is false/],
  [{ peers: exposed, tls: null }, 'INVALID_ARGUMENT', /tls is null/],
  [{ peers: [{ id: 'n1', address: exposed.n1 }] }, 'INVALID_ARGUMENT', /a property for each node/],
  [{ peers: new Map(Object.entries(exposed)) }, 'INVALID_ARGUMENT', /a property for each node/],
  [{ peers: { ...exposed, n2: undefined } }, 'INVALID_ARGUMENT', /the address of n2 is undefined/],
  [{ peers: { n2: exposed.n1 } }, 'INVALID_ARGUMENT', /no address for n1/],
  [{ id: 'constructor', peers: exposed }, 'INVALID_ARGUMENT', /no address for constructor/],
  [{ peers: { n1: 'wss://127.0.0.1:0' }, tls: undefined }, 'INVALID_ARGUMENT', /set tls, or set listen/],
  [{ address: 'wss://127.0.0.1:0', token: 'x'.repeat(16) }, 'INVALID_ARGUMENT', /set tls, or set listen/],
  [{ cluster: null }, 'INVALID_ARGUMENT', /cluster is null/],
  [{ founders: ['n1'] }, 'INVALID_ARGUMENT', /"founders" in options is not known.*peers/],
  [{ machine: undefined }, 'INVALID_ARGUMENT', /machine is undefined/],
  [{ backupsKept: 3 }, 'INVALID_ARGUMENT', /no effect/],
])('refuses %j before it creates the directory', async (wrong, code, message) => {
  const options = await optionsOf('n1');
  await expect(openSystemNode({ ...options, ...wrong })).rejects.toMatchObject({
    code,
    message: expect.stringMatching(message),
  });
  expect(existsSync(options.directory)).toBe(false);
});

it('takes undefined for the default', async () => {
  const node = await openSystemNode({
    ...(await optionsOf('n1')),
    peers: undefined,
    cluster: undefined,
    join: undefined,
    address: undefined,
    listen: undefined,
    engine: undefined,
    onEvent: undefined,
    limits: { commandBytesMax: undefined },
  });
  onTestFinished(() => node.close({ drain: undefined }));
  expect(node.cluster).toBe('synod');
  expect(await node.members.list({ timeoutMs: undefined })).toMatchObject([{ id: 'n1', role: 'voter' }]);
});

it('refuses a wrapEngine that is no function', async () => {
  const wrong: object = { wrapEngine: false };
  await expect(openSystemNode({ ...(await optionsOf('n1')), ...wrong })).rejects.toThrow(
    'wrapEngine is false',
  );
});

it('listens without TLS behind a proxy that ends it', async () => {
  const listen = { host: '127.0.0.1', port: await reservePorts() };
  const address = 'wss://localhost/synod';
  const node = await openSystemNode({ ...(await optionsOf('n1')), address, listen });
  onTestFinished(() => node.stop());
  expect(await node.members.list()).toMatchObject([{ address }]);
});

it('refuses the directory of another cluster or machine, and releases it', async () => {
  const options = { ...(await optionsOf('n1')), machine: { ...machine, machineKind: 'orders' } };
  const node = await openSystemNode(options);
  await node.ready();
  await node.close();
  await expect(openSystemNode({ ...options, cluster: 'other' })).rejects.toThrow("set cluster: 'synod'");
  await expect(openSystemNode({ ...options, machine: { ...machine, machineKind: 'users' } })).rejects.toThrow(
    'orders',
  );
  await (await openSystemNode(options)).close();
});

it("lets a machine get a kind later, but does not give its directory to one of Synod's machines", async () => {
  const options = await optionsOf('n1');
  const openAs = (machineKind: string) =>
    openSystemNode({ ...options, machine: { ...machine, machineKind } });
  const node = await openSystemNode(options);
  await node.ready();
  await node.close();
  for (const kind of ['kv', 'synod']) await expect(openAs(kind)).rejects.toThrow('names no kind');
  await (await openAs('orders')).close();
});

it('repeats a step of growing that another change has overtaken, and does not report it', async () => {
  const port = await reservePorts(2);
  const peers = { n1: `ws://127.0.0.1:${port}`, n2: `ws://127.0.0.1:${port + 1}` };
  const options = await optionsOf('n1');
  const alone = await openSystemNode({ ...options, peers: { n1: peers.n1 } });
  await alone.ready();
  await alone.close();

  const conflict = new ConflictError('read the membership again');
  const reasons: string[] = [];
  const onEvent = ({ event }: NodeEvent) => event.type === 'wantedVotersWait' && reasons.push(event.reason);
  const first = await openSystemNode({ ...options, peers, onEvent });
  onTestFinished(() => first.stop());
  await first.ready();
  vi.spyOn(MemberService.prototype, 'execute').mockRejectedValueOnce(conflict);
  vi.spyOn(MemberService.prototype, 'setVoters').mockRejectedValueOnce(conflict);
  const second = await openSystemNode({ ...(await optionsOf('n2')), peers, onEvent });
  onTestFinished(() => second.stop());
  await expect.poll(() => second.status().wantedVoters?.state).toBe('done');
  expect(reasons.join('\n')).not.toContain(conflict.message);
});

it('grows by a node that openNode opens with the same peers', async () => {
  const port = await reservePorts(2);
  const peers = { n1: `ws://127.0.0.1:${port}`, n2: `ws://127.0.0.1:${port + 1}` };
  const options = await optionsOf('n1');
  const alone = await openSystemNode(options);
  await alone.ready();
  await alone.close();

  const first = await openSystemNode({ ...options, peers });
  onTestFinished(() => first.stop());
  const { id, directory } = await optionsOf('n2');
  const platform = await openSystemPlatform({ id, directory, listen: { port: port + 1 } });
  const second = await openNode({ id, peers, platform, machine, electionTimeoutMs: 2000 });
  onTestFinished(() => second.stop());
  await expect
    .poll(() => second.members.list())
    .toEqual([
      { id: 'n1', role: 'voter', address: peers.n1 },
      { id: 'n2', role: 'voter', address: peers.n2 },
    ]);
});
