/** A lease never expires early, however the reads, writes and handovers of its leaders are delayed. */
import { setImmediate } from 'node:timers/promises';
import { isSynodError } from '@synod/core';
import { deferred } from '@synod/core/toolkit';
import { type InternalNode, parseSettings } from '@synod/node/internal';
import { expect, it, vi } from 'vitest';
import { type KvResult, KvStateMachine } from '../src/kv/index.js';
import { LeaseExpiry } from '../src/replication/lease-expiry.js';
import { ReplicatedKv } from '../src/replication/replicated-kv.js';
import { encodeGrantLease, encodeRevokeLease } from './kv/support/encoders.js';

type Step = 'read' | 'write' | 'handover' | 'pause';
type Leader = ReturnType<Cluster['addNode']>;

const grant = encodeGrantLease({ id: 1n, ttlSeconds: 10 });
const notConfirmed = { code: 'NOT_READY' };

/** Nodes that share one state. Each believes that it leads, but only the latest leader gets ticks. */
class Cluster {
  readonly machine = new KvStateMachine();
  readonly #handlers = new Map<string, (request: Uint8Array) => Uint8Array>();
  readonly #delays = new Map<Step, Promise<void>>();
  #leader: LeaseExpiry | undefined;
  #nowMs = 0;
  #index = 0;
  #draws = 0;

  addNode(id: string) {
    const draw = () => ++this.#draws;
    const after = (_ms: number, task: () => void) => {
      void this.#turnOf('pause').then(task);
      return () => {};
    };
    const node = {
      id,
      leader: id,
      isLeader: true,
      hasCaughtUp: true,
      idleTickMs: 50,
      stayAwake() {},
      repeat,
      platform: { clock: { now: () => this.#nowMs, after }, random: { uint32: draw, uint48: draw } },
      read: (query: () => unknown) => this.#turnOf('read').then(query),
      submit: (command: Uint8Array) => this.#turnOf('write').then(() => this.apply(command)),
      peers: {
        handleOwn: (method: string, handler: () => Uint8Array) => this.#handlers.set(id + method, handler),
        callFor: (
          decode: (answer?: Uint8Array) => unknown,
          to: string,
          method: string,
          request: Uint8Array,
        ) => {
          const answer = this.#handlers.get(to + method)?.(request);
          return this.#turnOf('handover').then(() => decode(answer));
        },
      },
    };
    const kv = new ReplicatedKv(node as unknown as InternalNode<KvResult>, this.machine, 5000);
    const expiry = new LeaseExpiry(kv, parseSettings({ failoverMs: 1000 }, 'store'));
    const renew = () => expiry.remainingMs(1n, { renew: true }).catch((error: unknown) => error);
    return { node, expiry, renew };
  }

  apply(command: Uint8Array): number {
    this.machine.apply(++this.#index, command);
    return this.#index;
  }

  /** Lets a node take over. The previous leader is not told. */
  async elect({ expiry }: { readonly expiry: LeaseExpiry }): Promise<void> {
    this.#leader = expiry;
    expiry.reset();
    expiry.tick();
    await setImmediate();
  }

  async pass(ms: number): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += 100) {
      this.#nowMs += 100;
      this.#leader?.tick();
      await setImmediate();
    }
  }

  /** Delays the steps of one kind that begin during `action`. Returns a function that completes them, in order. */
  async delay(step: Step, action: () => Promise<void>): Promise<() => Promise<void>> {
    const { promise, resolve } = deferred();
    this.#delays.set(step, promise);
    await action();
    this.#delays.delete(step);
    return async () => {
      resolve();
      await setImmediate();
    };
  }

  /** Checks that the lease lasts for its TTL from now on, and that it then expires. */
  async expectFullTtl(): Promise<void> {
    await this.pass(9900);
    expect(this.machine.leaseTtl(1n)).toBe(10);
    await this.pass(1200);
    expect(this.machine.leaseTtl(1n)).toBeUndefined();
  }

  #turnOf(step: Step): Promise<void> {
    return this.#delays.get(step) ?? Promise.resolve();
  }
}

/** Repeats a write that a fence has excluded, as a real node does. */
function repeat(attempt: (timeoutMs: number) => Promise<unknown>): Promise<unknown> {
  return attempt(5000).catch(async (error: unknown) => {
    if (!isSynodError(error) || error.code !== 'METADATA_CHANGED') throw error;
    await setImmediate();
    return await repeat(attempt);
  });
}

function installSnapshot(from: KvStateMachine, to: KvStateMachine): void {
  const restore = to.restore();
  for (const chunk of from.snapshot()) restore.write(chunk);
  restore.finish();
}

/** Returns a cluster whose leader `first` has granted a lease of ten seconds `ageMs` ago. */
async function leaseOfAge(ageMs: number) {
  const cluster = new Cluster();
  const first = cluster.addNode('n1');
  const second = cluster.addNode('n2');
  await cluster.elect(first);
  cluster.apply(grant);
  await cluster.pass(ageMs);
  return { cluster, first, second };
}

/** Starts a renewal, and delays the steps of one kind for `ms`. Returns a function that completes the renewal. */
async function delayedRenewal(cluster: Cluster, leader: Leader, step: Step, ms = 100) {
  let renewal: Promise<unknown> | undefined;
  const complete = await cluster.delay(step, () => {
    renewal = leader.renew();
    return cluster.pass(ms);
  });
  return () => complete().then(() => renewal);
}

it('a new leader counts no time before its token is applied', async () => {
  const { cluster, first, second } = await leaseOfAge(0);
  const applyToken = await cluster.delay('write', () => cluster.elect(second).then(() => cluster.pass(3000)));
  expect(await first.renew()).toBe(10_000);
  await applyToken();
  await cluster.expectFullTtl();
});

it.each(['first', 'second'] as const)(
  'a takeover excludes the revocations and checkpoints in flight (by the %s node)',
  async (next) => {
    const { cluster, ...nodes } = await leaseOfAge(0);
    const applyLate = await cluster.delay('write', () => cluster.pass(10_100));
    await cluster.elect(nodes[next]);
    expect(await nodes[next].renew()).toBe(10_000);
    await applyLate();
    expect(cluster.machine.leaseUsedMs(1n)).toBe(0);
    await cluster.expectFullTtl();
  },
);

it('a takeover starts again if its timers are discarded between two batches', async () => {
  const { cluster, second } = await leaseOfAge(0);
  for (let id = 2n; id <= 4000n; id++) cluster.apply(encodeGrantLease({ id, ttlSeconds: 10 }));
  const resume = await cluster.delay('pause', () => cluster.elect(second));
  expect(await second.renew()).toMatchObject(notConfirmed);
  second.expiry.reset();
  await resume();
  await cluster.pass(100);
  expect(await second.renew()).toBe(10_000);
});

it('a slow takeover is not started again by each tick', async () => {
  const { cluster, second } = await leaseOfAge(0);
  const submit = vi.spyOn(second.node, 'submit');
  await cluster.delay('write', () => cluster.elect(second).then(() => cluster.pass(300)));
  expect(submit).toHaveBeenCalledOnce();
});

it('a takeover is not repeated by a node that no longer leads', async () => {
  const { cluster, first, second } = await leaseOfAge(0);
  const applyLate = await cluster.delay('write', () => cluster.elect(first));
  first.node.isLeader = false;
  await cluster.elect(second);
  await applyLate();
  expect(await second.renew()).toBe(10_000);
});

it('a leader that is replaced during the read barrier confirms no renewal', async () => {
  const { cluster, first, second } = await leaseOfAge(0);
  const complete = await delayedRenewal(cluster, first, 'read');
  await cluster.elect(second);
  expect(await complete()).toMatchObject(notConfirmed);
});

it('a lease is not renewed while its revocation is in flight', async () => {
  const { cluster, first } = await leaseOfAge(9900);
  await cluster.delay('write', () => cluster.pass(200));
  expect(await first.renew()).toBe(0);
});

it('a lease is not revoked while a timely renewal waits', async () => {
  const { cluster, first } = await leaseOfAge(9000);
  const complete = await delayedRenewal(cluster, first, 'read');
  // The end of another renewal must not end the protection.
  await first.renew();
  const applyLate = await cluster.delay('write', () => cluster.pass(10_100));
  expect(await complete()).toBe(10_000);
  await applyLate();
  await cluster.expectFullTtl();
});

it('a timely renewal whose read barrier fails restarts the timer, so that the client can retry', async () => {
  const { cluster, first } = await leaseOfAge(9000);
  vi.spyOn(first.node, 'read').mockRejectedValueOnce(new Error('no majority'));
  expect(await first.renew()).toBeInstanceOf(Error);
  await cluster.expectFullTtl();
});

it('the timer of a revoked lease spares a new lease with the same id', async () => {
  const { cluster } = await leaseOfAge(9900);
  cluster.apply(encodeRevokeLease(1n));
  const applyLate = await cluster.delay('write', () => cluster.pass(200));
  cluster.apply(grant);
  await applyLate();
  await cluster.expectFullTtl();
});

it('a late revocation spares a new lease with the same id', async () => {
  const { cluster } = await leaseOfAge(9900);
  const applyLate = await cluster.delay('write', () => cluster.pass(200));
  cluster.apply(encodeRevokeLease(1n));
  cluster.apply(grant);
  await applyLate();
  await cluster.expectFullTtl();
});

it('an old timer spares a new lease with the same id that arrives in a snapshot', async () => {
  const { cluster } = await leaseOfAge(3000);
  const ahead = new KvStateMachine();
  installSnapshot(cluster.machine, ahead);
  ahead.apply(100, encodeRevokeLease(1n));
  ahead.apply(101, grant);
  installSnapshot(ahead, cluster.machine);
  await cluster.expectFullTtl();
});

it('a renewal clears a checkpoint of the previous leader', async () => {
  const { cluster, second } = await leaseOfAge(8000);
  await cluster.elect(second);
  expect(cluster.machine.leaseUsedMs(1n)).toBeGreaterThan(0);
  expect(await second.renew()).toBe(10_000);
  expect(cluster.machine.leaseUsedMs(1n)).toBe(0);
});

it('a renewal clears a checkpoint that is still in flight', async () => {
  const { cluster, first } = await leaseOfAge(0);
  const applyCheckpoints = await cluster.delay('write', () => cluster.pass(8000));
  const complete = await delayedRenewal(cluster, first, 'write');
  await applyCheckpoints();
  expect(await complete()).toBe(10_000);
  expect(cluster.machine.leaseUsedMs(1n)).toBe(0);
});

it('a renewal clears a checkpoint that began during the previous renewal', async () => {
  const { cluster, first } = await leaseOfAge(8000);
  const complete = await delayedRenewal(cluster, first, 'write', 8000);
  await complete();
  expect(cluster.machine.leaseUsedMs(1n)).toBeGreaterThan(0);
  expect(await first.renew()).toBe(10_000);
  expect(cluster.machine.leaseUsedMs(1n)).toBe(0);
});

it.each(['first', 'second'] as const)(
  'a renewal clears a checkpoint before a takeover by the %s node, or fails',
  async (next) => {
    const { cluster, ...nodes } = await leaseOfAge(8000);
    const complete = await delayedRenewal(cluster, nodes.first, 'write');
    await cluster.elect(nodes[next]);
    expect(await complete()).toMatchObject(notConfirmed);
  },
);

it('a renewal clears a checkpoint only while its node leads', async () => {
  const { cluster, first } = await leaseOfAge(8000);
  const complete = await delayedRenewal(cluster, first, 'read');
  first.node.isLeader = false;
  expect(await complete()).toMatchObject(notConfirmed);
});

it('a handover is final, because its leader confirms no later renewal', async () => {
  const { first } = await leaseOfAge(3000);
  first.expiry.reset();
  expect(await first.renew()).toMatchObject(notConfirmed);
});

it('a handover is not given for a later leadership of the same node', async () => {
  const { cluster, first, second } = await leaseOfAge(3000);
  await cluster.elect(first);
  expect(await first.renew()).toBe(10_000);
  await cluster.elect(second);
  await cluster.expectFullTtl();
});

it('a handover is ignored if it arrives after another takeover', async () => {
  const { cluster, first, second } = await leaseOfAge(3000);
  first.expiry.reset();
  const arrive = await cluster.delay('handover', () => cluster.elect(second));
  expect(await second.renew()).toBe(10_000);
  await cluster.elect(second);
  await arrive();
  await cluster.expectFullTtl();
});

it('a handover reports no elapsed time for a lease whose renewal waits', async () => {
  const { cluster, first, second } = await leaseOfAge(3000);
  await delayedRenewal(cluster, first, 'read');
  first.expiry.reset();
  await cluster.elect(second);
  await cluster.expectFullTtl();
});
