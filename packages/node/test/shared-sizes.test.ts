/** Nodes of one group with different limits for frames, records and commands. */
import { MemoryNodeStorage } from '@synod/core/memory';
import { describe, expect, it } from 'vitest';
import { engineNames } from './engines.js';
import { ids, Nodes, stop } from './nodes.js';

const mebibyte = 1024 * 1024;

/** A storage with a lower record limit than the others. */
const narrow = () => new MemoryNodeStorage('9'.repeat(32), { writeBytesMax: mebibyte });

describe.each(engineNames)('nodes of %s', (engine) => {
  it('refuse a node whose commands they could not store, with the reason', async () => {
    const nodes = new Nodes(engine);
    nodes.storages.set('n2', narrow());
    nodes.storages.set('n3', new MemoryNodeStorage('8'.repeat(32), { writeBytesMax: mebibyte }));
    const all = await Promise.all(ids.map((id) => nodes.start(id)));
    const [wide, second] = all;
    const leaderId = await nodes.ended(second?.node.waitForLeader() ?? Promise.reject());
    expect(leaderId).not.toBe('n1');
    const leader = all.find(({ id }) => id === leaderId);
    // The longest accepted command is committed.
    const long = new Uint8Array(mebibyte - 4096);
    await nodes.eventually(() => leader?.node.propose(long) ?? Promise.reject());
    const reasons = wide?.node.status().mismatches.map(({ refusal }) => refusal.reason);
    expect(reasons).toHaveLength(2);
    expect(reasons?.[0]).toMatch(
      /n1 may send entries of 2097184 bytes, but n[23] accepts at most \d+: raise/,
    );
    await stop(all);
  });

  it('accept a node that accepts larger commands but does not send them', async () => {
    const nodes = new Nodes(engine);
    nodes.storages.set('n2', new MemoryNodeStorage('9'.repeat(32), { writeBytesMax: 16 * mebibyte }));
    const all = await Promise.all(ids.map((id) => nodes.start(id)));
    await nodes.ended(Promise.all(all.map(({ node }) => node.waitForLeader())));
    expect(all.flatMap(({ node }) => node.status().mismatches)).toEqual([]);
    await stop(all);
  });
});
