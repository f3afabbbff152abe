/** Clusters and clients that are closed at the end of the test. */
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { createClient, openChannels } from '@synod/etcd-client/internal';
import type { Channel, ChannelRequest } from '@synod/etcd-client/internal/wire';
import { onTestFinished } from 'vitest';
import { type Etcd, type StartEtcdOptions, startEtcd } from '../../src/index.js';

export type Json = Record<string, unknown>;

export async function started(options?: StartEtcdOptions): Promise<Etcd> {
  const etcd = await startEtcd(options);
  onTestFinished(() => etcd.close());
  return etcd;
}

export async function followerOf(etcd: Etcd) {
  const leader = await etcd.leader();
  return etcd.nodes.find((node) => node !== leader) ?? leader;
}

/** Returns a client whose responses pass through `relay`, which may replace them. */
export function relayedClient(
  { endpoint }: Etcd,
  relay: (request: ChannelRequest, response: Buffer) => Buffer,
) {
  const relayed = (channel: Channel): Channel => ({
    name: channel.name,
    start: (sent, receiver) =>
      channel.start(sent, {
        onFrame: (frame) => receiver.onFrame(relay(sent, frame)),
        onEnd: (...end) => receiver.onEnd(...end),
      }),
    close: () => channel.close(),
  });
  const client = createClient(openChannels(endpoint, undefined).map(relayed));
  onTestFinished(() => client.close());
  return client;
}

/** Returns a client of the JSON gateway. Errors are returned like responses. */
export function jsonClient(
  { endpoint }: { readonly endpoint: string },
  headers: Record<string, string> = {},
) {
  const send = (path: string, body: object) =>
    request(`${endpoint}/v3/${path}`, { method: 'POST', headers }).end(JSON.stringify(body));
  const respond = async (path: string, body: object): Promise<IncomingMessage> =>
    (await once(send(path, body), 'response'))[0];
  const call = async (path: string, body: object = {}) => (await json(await respond(path, body))) as Json;
  /** Returns a list that grows with each message of a stream. */
  const stream = async (path: string, body: object) => {
    const messages: Json[] = [];
    createInterface(await respond(path, body))
      .on('line', (line) => messages.push(JSON.parse(line).result ?? JSON.parse(line)))
      .on('error', () => {});
    return messages;
  };
  return Object.assign(call, { stream, send });
}
