/**
 * A store and clients with faults for each test of a file, under fake timers. The hooks are registered only at the first
 * import in a process, so list a quick test that imports this file in `countingTimers` of vitest.config.ts.
 */
import type { Client, ScheduledRun } from '@synod/etcd-client';
import { Connection, createClient } from '@synod/etcd-client/internal';
import { type Channel, type Receiver, RpcError, status } from '@synod/etcd-client/internal/wire';
import { afterEach, beforeEach, expect, vi } from 'vitest';
import { directChannel } from '../src/host/direct-channel.js';
import { deferInTests } from '../src/host/fake-timers.js';
import { type Etcd, type EtcdNode, startEtcd, storeOf } from '../src/start-etcd.js';

export const startMs = Date.parse('2027-01-01T00:00:00Z');
export const pass = (seconds: number) => vi.advanceTimersByTimeAsync(1000 * seconds);
export const sleep = (seconds: number) => new Promise((resolve) => setTimeout(resolve, 1000 * seconds));
export const everySecond = '* * * * * *';
export let etcd: Etcd;
export let clients: Client[];
export let warnings: string[];
/** The occurrences that have started, in seconds from the start. */
export let starts: number[];
export const note = ({ scheduledAt }: ScheduledRun) => starts.push((scheduledAt.getTime() - startMs) / 1000);

beforeEach(async () => {
  vi.useFakeTimers({ now: startMs });
  etcd = await startEtcd();
  clients = [];
  warnings = [];
  starts = [];
});

afterEach(async () => {
  await Promise.all([...clients.map((client) => client.close({ timeoutMs: 0 })), pass(5)]);
  await etcd.close();
  const timers = vi.getTimerCount();
  vi.useRealTimers();
  expect(timers, 'timers that are left').toBe(0);
});

/** The faults of one client. `onWritten` is called when a transaction was applied, and returns whether its answer is lost. */
export interface Link {
  isCut?: boolean;
  watchLagMs?: number;
  onWritten?: (() => boolean) | undefined;
}

export function channelOf(link: Link): Channel {
  const channel = directChannel(
    'n1',
    () => (link.isCut ? undefined : storeOf(etcd.nodes[0] as EtcdNode)),
    {},
    deferInTests,
  );
  const start: Channel['start'] = (request, receiver) => {
    const { onWritten, watchLagMs } = link;
    if (request.method.method === 'Watch' && watchLagMs)
      return channel.start(request, delayed(receiver, watchLagMs));
    if (request.method.method !== 'Txn' || onWritten === undefined) return channel.start(request, receiver);
    link.onWritten = undefined;
    const onEnd = () => receiver.onEnd(new RpcError(status.unavailable, 'lost'));
    return channel.start(request, { onFrame: (frame) => onWritten() || receiver.onFrame(frame), onEnd });
  };
  return { ...channel, start };
}

function delayed(receiver: Receiver, ms: number): Receiver {
  return {
    onFrame(frame) {
      setTimeout(() => receiver.onFrame(frame), ms);
      return true;
    },
    onEnd: (...end) => void setTimeout(() => receiver.onEnd(...end), ms),
  };
}

export function open(link: Link = {}): Client {
  const client = createClient([channelOf(link)], { onWarning: ({ message }) => warnings.push(message) });
  clients.push(client);
  return client;
}

export async function expireLeases(): Promise<void> {
  const admin = new Connection([channelOf({})]);
  for (const { ID } of (await admin.call('LeaseLeases', {})).leases) await admin.call('LeaseRevoke', { ID });
}
