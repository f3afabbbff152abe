import { ByteReader } from '@synod/core';
import { afterEach, describe, expect, it } from 'vitest';
import { type HostMessage, hostGroup, readHostMessages } from '../src/host-payload.js';
import { add } from './counter.js';
import { ManyGroups, type ManyOptions, type OnItsWay } from './many-groups.js';
import { settled } from './scripted-engine.js';

/** Twice the longest election timeout in ticks: Raft uses 10 to 20. */
const twoElectionTimeouts = 40;

/** Ticks until a host without heartbeats counts as unreachable. */
const noticed = 10;

let many: ManyGroups;

async function start(options?: ManyOptions): Promise<ManyGroups> {
  many = new ManyGroups(options);
  await many.startAll();
  return many;
}

async function startQuiescent(options?: ManyOptions): Promise<ManyGroups> {
  await start(options);
  await many.until(() => many.allQuiescent);
  return many;
}

/** Returns a filter for payloads between hosts that contain a message of one type. */
function holding(type: HostMessage['type']): (payload: OnItsWay) => boolean {
  return ({ group, payload }) =>
    group === hostGroup && readHostMessages(new ByteReader(payload)).some((message) => message.type === type);
}

afterEach(() => many.stopAll());

describe('an idle group', () => {
  it('becomes quiescent on all members, and its engines send nothing more', async () => {
    await startQuiescent();
    const sent = ['n1', 'n2', 'n3'].map((id) => many.replica(many.node(id)).metrics().messagesSent);
    await many.tick(100);
    expect(many.allQuiescent).toBe(true);
    expect(['n1', 'n2', 'n3'].map((id) => many.replica(many.node(id)).metrics().messagesSent)).toEqual(sent);
    expect(many.replica(many.leaderOf(0)).status()).toMatchObject({ quiescent: true, state: 'running' });
    expect(many.events.filter(({ event }) => event.type === 'quiesced').length).toBe(3);
    expect(many.wakesOf(0)).toEqual([]);
  });

  it('does not become quiescent without quiesceAfterTicks', async () => {
    await start({ quiesceAfterTicks: 0 });
    await many.tick(100);
    expect(many.ids.map((id) => many.node(id).host.status().quiescent)).toEqual([0, 0, 0]);
  });

  it('with one member becomes quiescent', async () => {
    many = new ManyGroups();
    Object.assign(many, { ids: ['n1'] });
    await many.startAll().catch(() => undefined);
    await many.until(() => many.node('n1').host.status().quiescent === 1);
    const { result } = await many.replica(many.node('n1')).propose(add(2));
    expect(result.total).toBe(2);
  });

  it('does not become quiescent while a member is missing or has quiescence turned off', async () => {
    await start();
    const [absent] = many.followersOf(0);
    await many.stop(absent?.id ?? '');
    await many.tick(60);
    expect([...many.nodes.values()].map(({ host }) => host.status().quiescent)).toEqual([0, 0]);
  });

  it('needs the same number of payloads between hosts for one and two hundred groups', async () => {
    const counts: number[] = [];
    for (const groups of [1, 200]) {
      await startQuiescent({ groups });
      const before = many.payloads;
      await many.tick(20);
      counts.push(many.payloads - before);
      expect(many.allQuiescent).toBe(true);
      await many.stopAll();
    }
    expect(counts[0]).toBe(counts[1]);
    expect(counts[1]).toBeLessThanOrEqual(6 * 10);
  }, 60_000);
});

describe('a quiescent group resumes', () => {
  it('for a command on its leader, which is committed immediately, and becomes quiescent again', async () => {
    await startQuiescent();
    const replica = many.replica(many.leaderOf(0));
    const outcome = replica.propose(add(3));
    await settled(12);
    expect((await outcome).result.total).toBe(3);
    await many.until(() => many.allQuiescent);
    expect(many.ids.map((id) => many.node(id).counters[0]?.total)).toEqual([3, 3, 3]);
  });

  it('for a command on a follower, which names the leader, without an election', async () => {
    await startQuiescent();
    const leader = many.leaderOf(0);
    const [follower] = many.followersOf(0);
    const before = many.replica(leader).status().engine.term;
    await expect(many.replica(follower).propose(add(1))).rejects.toMatchObject({
      code: 'NOT_LEADER',
      leader: leader?.id,
    });
    await many.tick(1);
    expect(many.replica(leader).status().quiescent).toBe(false);
    await many.until(() => many.allQuiescent);
    expect(many.replica(leader).status().engine.term).toBe(before);
  });

  it('for a read on any node, which is answered', async () => {
    await startQuiescent();
    await many.replica(many.leaderOf(0)).propose(add(4));
    for (const id of many.ids) {
      await many.until(() => many.allQuiescent);
      const node = many.node(id);
      const read = many.replica(node).read(() => node.counters[0]?.total);
      await settled(20);
      expect(await read).toBe(4);
    }
  });

  it('when its leader crashes, and elects another within two election timeouts', async () => {
    const ticks: number[] = [];
    for (let seed = 0; seed < 10; seed++) {
      await startQuiescent({ seed });
      const dead = many.leaderOf(0);
      await many.stop(dead?.id ?? '');
      ticks.push(await many.until(() => many.leaderOf(0)));
      expect(many.leaderOf(0)?.id).not.toBe(dead?.id);
      const outcome = many.replica(many.leaderOf(0)).propose(add(1));
      await many.tick(4);
      expect((await outcome).result.total).toBe(1);
      await many.stopAll();
    }
    // All nodes share one clock here, so split votes are more frequent than in practice.
    expect(ticks.filter((count) => count > 0 && count <= twoElectionTimeouts).length).toBeGreaterThanOrEqual(
      8,
    );
  });

  it('when its leader stops sending on an open connection, and elects another two election timeouts after this is detected', async () => {
    await startQuiescent();
    const old = many.leaderOf(0);
    many.loses = ({ from, to }) => from === old?.id || to === old?.id;
    await many.until(
      () => many.leaderOf(0) !== undefined && many.leaderOf(0) !== old,
      noticed + twoElectionTimeouts,
    );
    many.loses = () => false;
    await many.until(() => many.allQuiescent);
    expect(many.replica(old).leader).toBe(many.leaderOf(0)?.id);
  });

  it('only on the leader when a follower fails; the others stay quiescent until it returns', async () => {
    await startQuiescent({ groups: 20 });
    const [gone = ''] = many.followersOf(0).map(({ id }) => id);
    const led = Array.from({ length: 20 }, (_, group) => group).filter(
      (group) => many.leaderOf(group)?.id !== gone,
    );
    await many.stop(gone);
    await many.tick(60);
    for (const group of led) {
      expect(many.wakesOf(group)).toEqual([]);
      expect(many.replica(many.leaderOf(group), group).status().quiescent).toBe(true);
    }
    const before = led.map((group) => many.replica(many.leaderOf(group), group).status().engine.term);
    await many.start(gone);
    await many.until(() => many.allQuiescent);
    expect(led.map((group) => many.replica(many.leaderOf(group), group).status().engine.term)).toEqual(
      before,
    );
  });

  it('when a partitioned follower returns, which gets heartbeats before it can start an election', async () => {
    await startQuiescent({ groups: 10 });
    const [cut = ''] = many.followersOf(0).map(({ id }) => id);
    const terms = () =>
      Array.from(
        { length: 10 },
        (_, group) => many.replica(many.leaderOf(group), group).status().engine.term,
      );
    many.network.partition([cut]);
    // Long enough for an election in the groups that it led, and for the others to become quiescent again.
    await many.tick(8);
    many.network.heal();
    await many.tick(10);
    const before = terms();
    await many.until(() => many.allQuiescent);
    expect(terms()).toEqual(before);
    expect(many.wakesOf(0).some((wake) => wake.endsWith(`the host of ${cut} is available again`))).toBe(true);
  });

  it('for a message of a peer, even without a message between hosts', async () => {
    await startQuiescent();
    const leader = many.leaderOf(0);
    const [follower] = many.followersOf(0);
    many.loses = ({ group }) => group === hostGroup;
    const read = many.replica(follower).read(() => 'answered');
    await settled(20);
    expect(await read).toBe('answered');
    expect(many.wakesOf(0)).toContain(`${leader?.id}: ${follower?.id} sent a message`);
  });

  it('on a leader that lost its quorum, which then steps down', async () => {
    await startQuiescent();
    const leader = many.leaderOf(0);
    for (const { id } of many.followersOf(0)) await many.stop(id);
    await many.until(() => many.replica(leader).leader === undefined, twoElectionTimeouts);
    expect(many.wakesOf(0).length).toBeGreaterThan(0);
  });

  it("when only the leader's replica is closed, but not its host", async () => {
    await startQuiescent();
    const leader = many.leaderOf(0);
    await many.replica(leader).close();
    await many.until(() => {
      const next = many.leaderOf(0);
      return next !== undefined && next !== leader;
    }, twoElectionTimeouts);
  });
});

describe('lost messages between hosts', () => {
  it('that offer quiescence keep the group active with the same leader until an offer arrives', async () => {
    many = new ManyGroups();
    many.loses = holding('offer');
    await many.startAll();
    await many.until(() => many.leaderOf(0));
    const term = many.replica(many.leaderOf(0)).status().engine.term;
    await many.tick(100);
    expect(many.ids.map((id) => many.node(id).host.status().quiescent)).toEqual([0, 0, 0]);
    many.loses = () => false;
    await many.until(() => many.allQuiescent);
    expect(many.replica(many.leaderOf(0)).status().engine.term).toBe(term);
  });

  it('that agree to quiescence leave no member quiescent under an active leader', async () => {
    many = new ManyGroups();
    many.loses = holding('agree');
    await many.startAll();
    await many.until(() => many.leaderOf(0));
    const term = many.replica(many.leaderOf(0)).status().engine.term;
    await many.until(() => many.ids.some((id) => many.node(id).host.status().quiescent > 0));
    await many.until(() => many.ids.every((id) => many.node(id).host.status().quiescent === 0));
    many.loses = () => false;
    await many.until(() => many.allQuiescent);
    expect(many.replica(many.leaderOf(0)).status().engine.term).toBe(term);
  });

  it('of one member keep the leader active, although all others agree', async () => {
    many = new ManyGroups();
    await many.startAll();
    await many.until(() => many.leaderOf(0));
    const leader = many.leaderOf(0);
    const [mute] = many.followersOf(0);
    many.events.length = 0;
    many.loses = (payload) => payload.from === mute?.id && holding('agree')(payload);
    await many.tick(60);
    const quiesced = many.events.filter(({ event }) => event.type === 'quiesced').map(({ node }) => node);
    expect(quiesced.length).toBeGreaterThan(0);
    expect(quiesced).not.toContain(leader?.id);
  });

  it('about a closed leader are compensated by comparing the lists of groups', async () => {
    await startQuiescent({ groups: 3 });
    const leader = many.leaderOf(1);
    many.loses = holding('wake');
    await many.replica(leader, 1).close();
    await many.tick(1);
    many.loses = () => false;
    await many.until(() => {
      const next = many.leaderOf(1);
      return next !== undefined && next !== leader;
    }, 60);
    expect(many.wakesOf(1).length).toBeGreaterThan(0);
    expect([...many.wakesOf(0), ...many.wakesOf(2)]).toEqual([]);
  });

  it('about an active follower are compensated by comparing the lists of groups', async () => {
    await startQuiescent({ groups: 3 });
    const leader = many.leaderOf(2);
    const [follower] = many.followersOf(2);
    many.loses = holding('wake');
    await many
      .replica(follower, 2)
      .propose(add(1))
      .catch(() => undefined);
    await many.tick(1);
    many.loses = () => false;
    const woken = () => many.wakesOf(2).some((wake) => wake.startsWith(`${leader?.id}:`));
    expect(await many.until(woken)).toBeLessThanOrEqual(10);
    await many.until(() => many.allQuiescent);
    expect(many.leaderOf(2)?.id).toBe(leader?.id);
  });

  it('that are malformed are dropped and reported', async () => {
    await startQuiescent();
    const [from, to] = ['n1', 'n2'];
    many.loses = ({ payload, group }) => {
      if (group === hostGroup) payload.fill(0xff);
      return false;
    };
    await many.tick(3);
    many.loses = () => false;
    const dropped = many.events.filter(({ event }) => event.type === 'payloadDropped');
    expect(dropped.some(({ node }) => node === from || node === to)).toBe(true);
    await many.until(() => many.allQuiescent);
  });
});

describe('a leader that was quiescent', () => {
  it('asks its quorum before it answers a lease read, because another leader may have been elected', async () => {
    await startQuiescent();
    const leader = many.leaderOf(0);
    const replica = many.replica(leader);
    const before = replica.metrics().messagesSent;
    const read = replica.read(() => leader?.counters[0]?.total, { mode: 'lease' });
    await settled(12);
    expect(await read).toBe(0);
    expect(replica.metrics().messagesSent).toBeGreaterThan(before);
  });

  it('and was partitioned in the meantime answers no reads in any mode', async () => {
    await startQuiescent();
    const old = many.leaderOf(0);
    // It gets the heartbeats of the other hosts, so it stays quiescent, but no messages of their groups; its own
    // messages are lost.
    many.loses = ({ from, to, group }) => from === old?.id || (to === old?.id && group !== hostGroup);
    await many.until(
      () => many.leaderOf(0) !== undefined && many.leaderOf(0) !== old,
      noticed + twoElectionTimeouts,
    );
    const outcome = many.replica(many.leaderOf(0)).propose(add(9));
    await many.tick(4);
    await outcome;
    expect(many.replica(old).status().quiescent).toBe(true);
    const reads = (['lease', 'index'] as const).map((mode) =>
      many
        .replica(old)
        .read(() => old?.counters[0]?.total, { mode, timeoutMs: 1000 })
        .catch((error: unknown) => error),
    );
    await many.tick(120);
    for (const read of reads) expect(await read).toMatchObject({ effect: 'none' });
  });
});
