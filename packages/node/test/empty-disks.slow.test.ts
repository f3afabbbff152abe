/**
 * Starts on an empty disk, as a table: the node's part in the cluster, its way of starting, and who reaches it when.
 * The founders are called z1, z2 and so on. With these ids, they open no connections to later members.
 */
import type { NodeId } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { AddressedNodes, addressOf } from './addressed-nodes.js';
import { engineNames } from './engines.js';

/** The history of a cluster until some of its nodes lose their disks. */
interface History {
  readonly founders: readonly NodeId[];
  readonly voters?: readonly NodeId[];
  readonly learners?: readonly NodeId[];
  readonly wiped: readonly NodeId[];
  /** Changes the cluster while the wiped nodes are down, and returns the members that then run. */
  readonly later?: (nodes: AddressedNodes, running: readonly NodeId[]) => Promise<readonly NodeId[]>;
}

const one = ['z1'];
const two = ['z1', 'z2'];
const three = ['z1', 'z2', 'z3'];
const five = [...three, 'z4', 'z5'];

const histories: Readonly<Record<string, History>> = {
  'the only founder': { founders: one, voters: ['a', 'b'], wiped: one, later: addLearner },
  'the only voter': { founders: one, learners: ['a'], wiped: one },
  'both founders': { founders: two, voters: ['a', 'b', 'c'], wiped: two, later: addLearner },
  'the second of two founders': { founders: two, voters: ['a'], wiped: ['z2'], later: addLearner },
  'two of three founders': { founders: three, voters: ['a', 'b'], wiped: ['z2', 'z3'], later: addLearner },
  'all three voters': { founders: three, learners: ['a'], wiped: three },
  'four of five founders': { founders: five, wiped: five.slice(1) },
  'a voter that joined': { founders: one, voters: ['a', 'b'], wiped: ['b'], later: addLearner },
  'the only founder, added again': { founders: one, voters: ['a', 'b'], wiped: one, later: addAgain('z1') },
  'a later founder, added again': { founders: three, wiped: ['z2'], later: addAgain('z2') },
};

/** Which requests and connections pass at first between a wiped node and a member. */
const networks: Readonly<Record<string, (isOutgoing: boolean, isNewestMember: boolean) => boolean>> = {
  'all members': () => true,
  'all members, incoming only': (isOutgoing) => !isOutgoing,
  'all members, outgoing only': (isOutgoing) => isOutgoing,
  'the newest member, outgoing only': (isOutgoing, isNewestMember) => isOutgoing && isNewestMember,
};

/** What happens to one founder during the first start of a cluster. `launch` starts that founder. */
const mishaps: Readonly<
  Record<string, (nodes: AddressedNodes, id: NodeId, launch: () => void) => Promise<void>>
> = {
  'is late': (nodes) => nodes.pass(2000),
  'crashes at once': (nodes, _, launch) => {
    launch();
    return nodes.pass(30);
  },
  'crashes when a peer has recorded it': (nodes, id, launch) => {
    launch();
    return nodes.until(() => [...nodes.storages.values()].some(({ incarnations }) => incarnations.known(id)));
  },
  'crashes at its admission': (nodes, id, launch) => {
    launch();
    return nodes.until(() => nodes.isAdmitted(id));
  },
};

describe.each(engineNames)('%s', (engine) => {
  describe.each(Object.entries(histories))('wiped: %s', (_, history) => {
    describe.each(['peers', 'join', 'existing'] as const)('started with %s', (way) => {
      it.each(Object.entries(networks))('in contact with %s: is never admitted', async (_, passes) => {
        const { wiped } = history;
        const nodes = new AddressedNodes(engine);
        const running = await play(nodes, history);
        nodes.reaches = (from, to) =>
          wiped.includes(from) === wiped.includes(to) ||
          passes(wiped.includes(from), [from, to].includes(running.at(-1) ?? ''));
        for (const id of wiped) nodes.launch(id, way, [...wiped, ...running]);
        await nodes.pass(1500);
        nodes.reaches = () => true;
        const expectRefusals = async () => {
          await nodes.until(() => wiped.every((id) => nodes.failures.has(id) || nodes.isAdmitted(id)));
          expect(wiped.filter((id) => nodes.isAdmitted(id))).toEqual([]);
          expect(nodes.failures).toEqual(new Map(wiped.map((id) => [id, 'INCARNATION_LOST'])));
        };
        await expectRefusals();
        // A supervisor starts the failed nodes again.
        for (const id of wiped) nodes.launch(id, way, [...wiped, ...running]);
        await expectRefusals();
      });
    });
  });

  describe.each([
    [two, 'z1'],
    [three, 'z1'],
    [three, 'z3'],
    [five, 'z1'],
  ])('the first start of %j succeeds if %s', (founders, unlucky) => {
    describe.each(['peers', 'new', 'existing', 'join'] as const)('is started with %s', (way) => {
      it.each(Object.entries(mishaps))('and %s', async (_, mishap) => {
        const nodes = new AddressedNodes(engine);
        const others = founders.filter((id) => id !== unlucky);
        for (const id of others) nodes.launch(id, way === 'peers' ? way : 'new', founders);
        const launch = () => nodes.launch(unlucky, way, way === 'join' ? others : founders);
        await mishap(nodes, unlucky, launch);
        nodes.crash(unlucky);
        await nodes.pass(1000);
        launch();
        for (const [writes, id] of founders.entries()) expect(await nodes.write(id)).toBe(writes + 1);
        expect(nodes.failures).toEqual(new Map());
      });
    });
  });
});

/** Runs a history, and returns the running members in the order in which they joined. */
async function play(nodes: AddressedNodes, history: History): Promise<readonly NodeId[]> {
  const { founders, voters = [], learners = [], wiped, later } = history;
  await nodes.found(founders);
  for (const id of voters) await nodes.join(id, 'z1', 'voter');
  for (const id of learners) await nodes.join(id, 'z1', 'learner');
  await nodes.pass(200);
  for (const id of wiped) nodes.wipe(id);
  const running = [...founders, ...voters, ...learners].filter((id) => !wiped.includes(id));
  return (await later?.(nodes, running)) ?? running;
}

/** Adds a learner, which has never met the wiped nodes. */
async function addLearner(nodes: AddressedNodes, running: readonly NodeId[]): Promise<readonly NodeId[]> {
  await nodes.join('m', 'a', 'learner');
  return [...running, 'm'];
}

/** Removes a wiped node, replaces all members that have met it, and adds it again. */
function addAgain(wiped: NodeId): NonNullable<History['later']> {
  return async (nodes, running) => {
    const [member = ''] = running;
    await nodes.ended(nodes.node(member).members.remove(wiped));
    await nodes.join('m', member, 'voter');
    const { members } = nodes.node('m');
    for (const id of running) await nodes.ended(members.remove(id));
    for (const id of running) nodes.crash(id);
    await nodes.ended(members.add(wiped, addressOf(wiped)));
    return ['m'];
  };
}
