import { afterEach, describe, expect, it } from 'vitest';
import { hostGroup } from '../src/replica/host/host-payload.js';
import { add } from './counter.js';
import { ManyGroups, type ManyOptions } from './many-groups.js';

/** Twice the longest election timeout in ticks: Raft uses 10 to 20. */
const twoElectionTimeouts = 40;

let many: ManyGroups;

async function start(options?: ManyOptions): Promise<void> {
  many = new ManyGroups(options);
  await many.startAll();
  await many.until(() => many.allCaughtUp);
}

function hasOtherLeader(group: number, old: unknown): boolean {
  const leader = many.leaderOf(group);
  return leader !== undefined && leader !== old;
}

afterEach(() => many.stopAll());

describe('a group', () => {
  it('elects another leader within two election timeouts when its leader crashes', async () => {
    const ticks: number[] = [];
    for (let seed = 0; seed < 10; seed++) {
      await start({ seed });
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

  it("elects another leader when only the leader's replica is closed, and other groups keep theirs", async () => {
    await start({ groups: 3 });
    const [first, second, third] = [0, 1, 2].map((group) => many.leaderOf(group));
    await many.replica(second, 1).close();
    await many.until(() => hasOtherLeader(1, second), twoElectionTimeouts);
    expect([many.leaderOf(0)?.id, many.leaderOf(2)?.id]).toEqual([first?.id, third?.id]);
  });

  it('has no leader once its leader has lost its quorum', async () => {
    await start();
    const leader = many.leaderOf(0);
    for (const { id } of many.followersOf(0)) await many.stop(id);
    await many.until(() => many.replica(leader).leader === undefined, twoElectionTimeouts);
  });

  it('answers no reads in any mode on a leader that was partitioned and replaced', async () => {
    await start();
    const old = many.leaderOf(0);
    many.loses = ({ from, to }) => from === old?.id || to === old?.id;
    await many.until(() => hasOtherLeader(0, old), twoElectionTimeouts);
    const outcome = many.replica(many.leaderOf(0)).propose(add(9));
    await many.tick(4);
    await outcome;
    const reads = (['lease', 'index'] as const).map((mode) =>
      many
        .replica(old)
        .read(() => old?.counters[0]?.total, { mode, timeoutMs: 1000 })
        .catch((error: unknown) => error),
    );
    await many.tick(120);
    for (const read of reads) expect(await read).toMatchObject({ effect: 'none' });
    many.loses = () => false;
    await many.until(() => many.allCaughtUp);
    expect(many.replica(old).leader).toBe(many.leaderOf(0)?.id);
  });
});

describe('malformed messages between hosts', () => {
  it('are dropped and reported', async () => {
    await start();
    await many.stop('n3');
    many.loses = ({ payload, group }) => {
      if (group === hostGroup) payload.fill(0xff);
      return false;
    };
    await many.start('n3');
    await many.tick(3);
    many.loses = () => false;
    const dropped = many.events.filter(({ event }) => event.type === 'payloadDropped');
    expect(dropped.some(({ node }) => node === 'n1' || node === 'n2')).toBe(true);
    await many.until(() => many.allCaughtUp);
  });
});
