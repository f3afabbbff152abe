/**
 * The checksums of a log are salted with its incarnation. A client that knew it could store a value that recovery takes
 * for damage. So no route that a node or a gateway declares, and no method of etcd's API, may show a whole incarnation.
 */
import { once } from 'node:events';
import * as fs from 'node:fs/promises';
import * as http from 'node:http';
import * as http2 from 'node:http2';
import * as path from 'node:path';
import type { Readable } from 'node:stream';
import { methods } from '@synod/etcd-client/internal/wire';
import type { HttpRoute } from '@synod/etcd-server/internal/http';
import { parseSettings } from '@synod/node/internal';
import { cleanUp, reservePorts, temporaryDirectory, waitFor } from '@synod/testing/internal/processes';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { fetchJson } from '../test/cluster-process.js';
import { startGateway } from './gateway/gateway.js';
import { startNode } from './node/node-host.js';

afterAll(cleanUp);

/** A response. Its chunks begin with the headers, and those of a stream grow until the test ends. */
interface Answer {
  readonly request: string;
  readonly chunks: readonly Buffer[];
}

const founders = ['n1', 'n2', 'n3'];
const anyPort = { host: '127.0.0.1', port: 0 };

it('no answer without a login shows an incarnation, after a change of members and a wiped disk', async () => {
  const firstPort = await reservePorts(founders.length);
  const [n1, n2, n3] = await Promise.all(founders.map((id) => startFounder(id, firstPort)));
  if (n1 === undefined || n2 === undefined || n3 === undefined) return expect.unreachable();
  const nodes = [n1, n2, n3].map(({ id, url }) => ({ id, url }));
  const gateway = await startGateway({ ...anyPort, nodes, strategy: 'round-robin' });
  onTestFinished(() => gateway.close());

  await Promise.all([n1, n2, n3].map(({ node }) => node.ready()));
  await n1.node.members.add('learner', 'ws://127.0.0.1:9');
  await n3.host.close();
  const wiped = await startFounder('n3', firstPort);
  await expect(wiped.node.failed).rejects.toMatchObject({ code: 'INCARNATION_LOST' });
  await wiped.host.close();
  await waitFor('the gateway to know the leader', () => gateway.directory.leader());

  const requestAll = async (): Promise<readonly Answer[]> => [
    ...(await requestRoutes(n1.url, n1.routes)),
    ...(await requestRoutes(n2.url, n2.routes)),
    ...(await requestRoutes(gateway.url, [...gateway.routes, ...n1.routes])),
    ...(await callMethods(n1.url)),
  ];
  // A recording holds the log itself. Only root may have it, but everyone is root until authentication is enabled.
  const open = (await requestAll()).filter(({ request }) => !request.endsWith('/v1/recording'));
  const streams = open.filter(({ request }) => request.endsWith('/events'));
  await waitFor('the change of members in each event stream', () =>
    streams.every(({ chunks }) => Buffer.concat(chunks).includes('membershipChanged')),
  );
  // One of the requests has frozen the store, and the next one may have met an election.
  await fetchJson(`${n1.url}/v1/frozen`, { method: 'DELETE' });
  await n1.node.members.remove('n3');
  await enableAuthentication(n1.url);
  await Promise.all([n1, n2].map(({ node }) => node.barrier()));
  // The event about a failed write of the recording names its file.
  const names = (await fs.readdir(n1.recording)).map((name) => Buffer.from(name));
  const answers = [
    ...open,
    ...(await requestAll()),
    { request: 'the files of the recording', chunks: names },
  ];

  const incarnations = [n1, n2, n3, wiped].map(({ node }) => node.platform.storage.incarnations.own);
  const leaks = answers.filter(({ chunks }) => {
    const bytes = Buffer.concat(chunks);
    return incarnations.some((each) => bytes.includes(each) || bytes.includes(each, 'hex'));
  });
  expect(leaks.map(({ request }) => request)).toEqual([]);
}, 120_000);

/** Starts a founder on an empty directory. */
async function startFounder(id: string, firstPort: number) {
  const directory = await temporaryDirectory('incarnations');
  const recording = path.join(directory, 'recording');
  const portOf = (founder: string) => firstPort + founders.indexOf(founder);
  const { host, clientUrls } = await startNode({
    ...{ program: 'node', id, cluster: 'test', founders, data: path.join(directory, 'data') },
    peers: founders.map((each) => ({ id: each, url: `ws://127.0.0.1:${portOf(each)}` })),
    peer: { ...anyPort, port: portOf(id) },
    ...{ client: anyPort, clientUrls: new Map(), peerSecurity: {}, clientSecurity: {} },
    additional: { clients: [], http: [], peers: [], metrics: [] },
    recording: { directory: recording },
    settings: parseSettings({ bcryptCost: 4 }, 'store'),
  });
  onTestFinished(() => host.close());
  const node = host.store?.node ?? expect.unreachable();
  return { id, host, node, recording, url: clientUrls[0] ?? '', routes: host.port?.web.routes ?? [] };
}

async function enableAuthentication(url: string): Promise<void> {
  const call = (name: string, body: object) =>
    fetchJson(`${url}/v3/auth/${name}`, { method: 'POST', body: JSON.stringify(body) });
  await call('user/add', { name: 'root', password: 'root' });
  await call('role/add', { name: 'root' });
  await call('user/grant', { user: 'root', role: 'root' });
  await call('enable', {});
}

/** Requests each route once, without a body. */
async function requestRoutes(url: string, routes: readonly HttpRoute[]): Promise<readonly Answer[]> {
  const answers: Answer[] = [];
  for (const { method, path: pattern } of routes) {
    const target = url + pattern.replace('*', 'unknown');
    const request = http.request(target, { method, agent: false }).end();
    const response: http.IncomingMessage = (await once(request, 'response'))[0];
    const isEndless = response.headers['content-type'] === 'text/event-stream';
    answers.push(await read(`${method} ${target}`, response.headers, response, isEndless));
  }
  return answers;
}

/** Calls each method of etcd's API with an empty message. */
async function callMethods(url: string): Promise<readonly Answer[]> {
  const session = http2.connect(url).on('error', () => {});
  onTestFinished(() => session.destroy());
  const answers: Answer[] = [];
  for (const { service, group, method, kind } of methods) {
    const headers = {
      ':method': 'POST',
      ':path': `/${service}/${method}`,
      'content-type': 'application/grpc',
    };
    const stream = session.request(headers).end(Buffer.alloc(5));
    const mayWait = kind !== 'unary' || group === 'Lock' || group === 'Election';
    answers.push(await read(method, {}, stream, mayWait));
  }
  return answers;
}

/** Collects an answer. Waits for its end, unless it may have none. */
async function read(request: string, headers: object, body: Readable, isEndless: boolean): Promise<Answer> {
  const chunks: Buffer[] = [];
  const addHeaders = (added: object) => chunks.push(Buffer.from(JSON.stringify(added)));
  addHeaders(headers);
  body.on('response', addHeaders).on('trailers', addHeaders);
  body.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', () => {});
  if (!isEndless) await once(body, 'close');
  return { request, chunks };
}
