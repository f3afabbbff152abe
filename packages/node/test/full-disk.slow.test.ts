/** Three nodes with real write-ahead logs on disks that can be full. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { EngineKind, FileHandle, FileSystem, NodeId } from '@synod/core';
import { ManualClock, MemoryNetwork } from '@synod/core/memory';
import { nodeFileSystem, openWal } from '@synod/storage-wal';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { NodeEvent } from '../src/index.js';
import type { InternalNode, SubmitOptions } from '../src/internal.js';
import { add, type Count, Counter } from './counter.js';
import { engineNames, engines } from './engines.js';
import { openTestNode } from './open-node.js';

const tickMs = 10;
let ticking: NodeJS.Timeout | undefined;
let pendingOperations = 0;

/** Returns a clock that stops while a file operation is pending, so that a slow disk cannot cause an election. */
function startClock(): ManualClock {
  const clock = new ManualClock();
  ticking = setInterval(() => {
    if (pendingOperations === 0) clock.advance(tickMs);
  }, tickMs);
  return clock;
}

/** Counts a file operation as pending until it ends. */
function counted<Value>(operation: Promise<Value>): Promise<Value> {
  pendingOperations++;
  return operation.finally(() => pendingOperations--);
}

/** A disk that can be filled. */
class FillableDisk {
  isFull = false;
  /** Whether writes succeed on the full disk after the storage has freed its reserve. */
  hasSpaceOfReserve = false;
  #isReserveGone = false;
  readonly fileSystem: FileSystem;

  constructor(folder: string) {
    const real = nodeFileSystem(folder);
    this.fileSystem = {
      open: async (path, mode) => this.#watched(path, await counted(real.open(path, mode))),
      list: (path) => counted(real.list(path)),
      makeDirectory: (path) => counted(real.makeDirectory(path)),
      rename: (from, to) => counted(real.rename(from, to)),
      remove: (path) => {
        this.#isReserveGone ||= this.isFull && path === 'reserve';
        return counted(real.remove(path));
      },
      syncDirectory: (path) => counted(real.syncDirectory(path)),
    };
  }

  #takes(path: string): boolean {
    return !this.isFull || (this.hasSpaceOfReserve && this.#isReserveGone && path !== 'reserve');
  }

  #watched(path: string, file: FileHandle): FileHandle {
    return {
      write: (bytes, position) =>
        this.#takes(path)
          ? counted(file.write(bytes, position))
          : Promise.reject(Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' })),
      read: (position, length) => counted(file.read(position, length)),
      size: () => counted(file.size()),
      truncate: (length) => {
        this.#isReserveGone ||= this.isFull && path === 'reserve';
        return counted(file.truncate(length));
      },
      dataSync: () => counted(file.dataSync()),
      close: () => counted(file.close()),
    };
  }
}

interface Node {
  readonly id: NodeId;
  readonly disk: FillableDisk;
  readonly node: InternalNode<Count>;
  readonly counter: Counter;
}

let folder = '';
let nodes: readonly Node[] = [];
const events: NodeEvent[] = [];

async function startAll(engine: EngineKind, ids: readonly NodeId[]): Promise<readonly Node[]> {
  const network = new MemoryNetwork();
  const clock = startClock();
  return Promise.all(
    ids.map(async (id, position) => {
      const disk = new FillableDisk(join(folder, id));
      const incarnation = `${position}`.padStart(32, '0');
      await nodeFileSystem(folder).makeDirectory(id);
      const storage = await openWal({ fileSystem: disk.fileSystem, incarnation });
      const counter = new Counter();
      const node = await openTestNode({
        engine: engines[engine](),
        machine: counter,
        id,
        founders: ids,
        storage,
        transport: network.transport(id),
        clock,
        tickMs,
        onEvent: (event) => events.push(event),
      });
      return { id, disk, node, counter };
    }),
  );
}

function isFull(node: InternalNode<Count>): boolean {
  return node.status().explanation.includes('the disk is full');
}

async function leading(among: readonly Node[]): Promise<Node> {
  let leader: Node | undefined;
  await expect
    .poll(() => {
      leader = among.find(({ node }) => node.isLeader);
      return leader;
    })
    .toBeDefined();
  if (leader === undefined) throw new Error('there is no leader');
  return leader;
}

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'synod-full-disk-'));
  events.length = 0;
});

afterEach(async () => {
  await Promise.all(nodes.map(({ node }) => node.stop()));
  clearInterval(ticking);
  await rm(folder, { recursive: true, force: true });
});

describe.each(engineNames)('with %s, a full disk', (engine) => {
  it('of the leader: it transfers its leadership, refuses proposals, takes part, and catches up when there is space', async () => {
    nodes = await startAll(engine, ['n1', 'n2', 'n3']);
    const full = await leading(nodes);
    await full.node.propose(add(1));
    full.disk.isFull = true;
    // The first save detects the full disk; the outcome of its proposal is unknown until another node leads.
    const open = full.node.propose(add(10)).then(
      () => 'applied',
      (error: { readonly effect: string }) => error.effect,
    );
    const others = nodes.filter((member) => member !== full);
    const next = await leading(others);
    expect(await full.node.propose(add(100)).catch((error: unknown) => error)).toMatchObject({
      code: 'STORAGE_FULL',
      effect: 'none',
      retryable: true,
    });
    expect(full.node.status().explanation).toContain('the disk is full');
    await next.node.propose(add(50));
    const total = next.counter.total;
    expect([51, 61]).toContain(total);
    await expect.poll(() => full.node.platform.storage.space?.reserveLeft).toBe(0);
    // It drops messages with entries, so it may learn of the new leader only from the next heartbeat.
    await expect.poll(() => full.node.leader).toBe(next.id);
    // It could not apply a command that it passes on.
    await expect(full.node.submit(add(1000))).rejects.toMatchObject({ code: 'STORAGE_FULL', effect: 'none' });
    // New writes do not fit on this disk, but the node still takes part.
    expect(full.node.leader).toBe(next.id);
    expect(full.counter.total).toBeLessThan(total);
    expect(await next.node.read(() => next.counter.total)).toBe(total);
    const story = () => events.filter(({ node }) => node === full.id).map(({ event }) => event.type);
    expect(story()).toContain('storageFull');
    expect(story()).not.toContain('failed');
    await expect.poll(story).toContain('snapshotFailed');

    full.disk.isFull = false;
    await expect.poll(() => full.counter.total).toBe(total);
    await expect.poll(story).toContain('storageHasSpace');
    expect(full.node.status().snapshotFailure).toBeUndefined();
    expect(await open).toBe(total === 61 ? 'applied' : 'unknown');
    await (await leading(nodes)).node.propose(add(1));
    await expect
      .poll(() => nodes.map(({ counter }) => counter.total))
      .toEqual([total + 1, total + 1, total + 1]);
  });

  it('of a follower: it keeps taking snapshots of new entries, to shorten its log', async () => {
    nodes = await startAll(engine, ['n1', 'n2', 'n3']);
    const leader = await leading(nodes);
    const full = nodes.find((member) => member !== leader) ?? expect.unreachable();
    full.disk.hasSpaceOfReserve = true;
    full.disk.isFull = true;
    for (const amount of [1, 2]) {
      const { index } = await leader.node.propose(add(amount));
      await expect.poll(() => full.node.status().engine.snapshot.index).toBeGreaterThanOrEqual(index);
    }
  });

  it('of every node: elections, linearizable reads and commands that free space use the reserve', async () => {
    nodes = await startAll(engine, ['n1', 'n2', 'n3']);
    const before = await leading(nodes);
    await before.node.propose(add(1));
    for (const { disk } of nodes) {
      disk.hasSpaceOfReserve = true;
      disk.isFull = true;
    }
    // Each node detects the full disk with its next save, and then also tries to transfer its leadership.
    await before.node.propose(add(2));
    await expect.poll(() => nodes.every(({ node }) => isFull(node))).toBe(true);
    await before.node.transferLeadership().catch(() => undefined);
    // A follower refuses a read until it has heard of the new leader.
    for (const { node, counter } of nodes)
      expect(await node.retry(() => node.read(() => counter.total))).toBe(3);
    const propose = async (options: SubmitOptions) =>
      (await leading(nodes)).node.propose(add(4), options).then(
        () => 'applied',
        (error: { readonly code: string }) => error.code,
      );
    await expect.poll(() => propose({})).toBe('STORAGE_FULL');
    await expect.poll(() => propose({ freesSpace: true })).toBe('applied');
  });

  it('of the only node: no acknowledged write is lost, and it continues without a restart', async () => {
    nodes = await startAll(engine, ['n1']);
    const [alone] = nodes;
    if (alone === undefined) throw new Error('no node');
    await alone.node.waitForLeader();
    await alone.node.propose(add(1));
    alone.disk.isFull = true;
    const waiting = alone.node.propose(add(2), { timeoutMs: 30_000 });
    await expect.poll(() => alone.node.status().explanation).toContain('the disk is full');
    expect(await alone.node.propose(add(4)).catch((error: unknown) => error)).toMatchObject({
      code: 'STORAGE_FULL',
    });
    expect(await alone.node.read(() => alone.counter.total)).toBe(1);
    alone.disk.isFull = false;
    await waiting;
    expect(alone.counter.total).toBe(3);
    await expect.poll(() => alone.node.status().explanation).not.toContain('full');
    await alone.node.propose(add(8));
    expect(alone.counter.total).toBe(11);
  });

  it('does not prevent closing a node, which ends pending proposals with an unknown outcome', async () => {
    nodes = await startAll(engine, ['n1']);
    const [alone] = nodes;
    if (alone === undefined) throw new Error('no node');
    await alone.node.waitForLeader();
    alone.disk.isFull = true;
    const waiting = alone.node.propose(add(2)).catch((error: unknown) => error);
    await expect.poll(() => alone.node.status().explanation).toContain('the disk is full');
    const closed = alone.node.stop();
    expect(await waiting).toMatchObject({ effect: 'unknown' });
    await closed;
  });
});
