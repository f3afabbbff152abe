/** The log assigns each id to one disk, so a wiped voter is not admitted by nodes that have missed changes of voters. */
import { describe, expect, it, vi } from 'vitest';
import { AddressedNodes, addressOf } from './addressed-nodes.js';
import { engineNames } from './engines.js';
import { hang } from './nodes.js';

type IsLost = (from: string, to: string) => boolean;

/** Returns the founders a, b and c, with a as the leader, and a switch that loses messages. */
async function founded(engine: 'raft' | 'paxos') {
  const nodes = new AddressedNodes(engine);
  const links: { isLost: IsLost } = { isLost: () => false };
  const transportOf = nodes.network.transport.bind(nodes.network);
  nodes.network.transport = (id) => {
    const transport = transportOf(id);
    return {
      ...transport,
      send: (to, payload, lane) => links.isLost(id, to) || transport.send(to, payload, lane),
    };
  };
  await nodes.found(['a', 'b', 'c']);
  await nodes.ended(nodes.node('a').members.transferLeadership('a'));
  const replace = async (old: string, id: string, through = 'a') => {
    await nodes.join(id, through, 'learner');
    await nodes.ended(nodes.node(id).members.replace(old, id));
    await nodes.pass(300);
    nodes.crash(old);
  };
  return { nodes, links, replace };
}

describe.each(engineNames)('with %s', (engine) => {
  it.each(['join', 'peers'] as const)('old voters do not admit a wiped voter that uses %s', async (way) => {
    const { nodes, links, replace } = await founded(engine);
    if (way === 'peers') await nodes.ended(nodes.node('a').members.add('e', addressOf('e')));
    await nodes.write('b');
    nodes.crash('b');
    links.isLost = (_, to) => {
      const { members, outgoingVoters } = nodes.node('a').status().engine.membership;
      return to === 'c' && !outgoingVoters.includes(to) && members.every(({ id }) => id !== to);
    };
    await replace('c', 'd');
    links.isLost = () => false;
    await replace('d', 'e');
    await nodes.write('a');
    nodes.wipe('e');
    nodes.crash('a');
    for (const id of ['b', 'c']) nodes.launch(id, 'peers', ['a', 'b', 'c']);
    await nodes.pass(500);
    nodes.launch('e', way, ['a', 'e', 'b']);
    await nodes.pass(3000);
    expect(nodes.isAdmitted('e')).toBe(false);
    nodes.launch('a', 'none', []);
    expect(await nodes.write('b')).toBe(4);
  });

  it('the voters of an abandoned change do not admit a wiped voter', async () => {
    const { nodes, links, replace } = await founded(engine);
    await nodes.join('d', 'a', 'learner');
    await nodes.ended(nodes.node('b').members.transferLeadership('b'));
    await nodes.write('b');
    const status = (id: string) => nodes.node(id).status().engine;
    const { lastIndex } = status('b');
    links.isLost = (from, to) => from === 'b' && to !== 'd' && status('b').lastIndex > lastIndex;
    nodes
      .node('b')
      .members.replace('c', 'd')
      .catch(() => undefined);
    await nodes.until(() => status('d').durableIndex > lastIndex);
    links.isLost = () => false;
    for (const id of ['b', 'd']) nodes.crash(id);
    await replace('c', 'e');
    nodes.crash('a');
    nodes.wipe('e');
    for (const id of ['b', 'd']) nodes.launch(id, 'none', []);
    await nodes.pass(500);
    nodes.launch('e', 'join', ['b']);
    await nodes.pass(3000);
    expect(nodes.isAdmitted('e')).toBe(false);
  });

  it('the id of a removed voter is refused by voters that have never met it', async () => {
    const { nodes, replace } = await founded(engine);
    await replace('c', 'd');
    await replace('d', 'e');
    await replace('b', 'f');
    await replace('a', 'g', 'f');
    await replace('e', 'h', 'f');
    await nodes.ended(nodes.node('h').takeSnapshot());
    nodes.crash('h');
    nodes.launch('h', 'none', []);
    await nodes.ready('h');
    nodes.wipe('d');
    nodes.launch('d', 'join', ['h']);
    await nodes.pass(1000);
    expect(nodes.failures.get('d')).toBe('INCARNATION_LOST');
  });

  it('an assignment is no conflict for a request that names an earlier index', async () => {
    const { nodes } = await founded(engine);
    const { members } = nodes.node('a');
    const { index } = await nodes.ended(
      members.execute({ type: 'set', id: 'd', urls: { peer: addressOf('d') } }, 1000),
    );
    await nodes.join('d', 'a', 'learner');
    expect(members.known().index).toBeGreaterThan(index);
    const answer = await nodes.ended(
      members.execute({ type: 'set', id: 'd', role: 'voter', ifIndex: index }, 1000),
    );
    expect(answer.waitsFor).toBeUndefined();
  });

  it('a node is admitted although the introduction with its assignment is lost', async () => {
    const { nodes, links } = await founded(engine);
    nodes.reaches = (from, to) => from === 'd' || to !== 'd';
    nodes.launch('d', 'join', ['a']);
    await nodes.until(() => nodes.node('a').members.known().members.length === 4);
    links.isLost = (_, to) => to === 'd';
    nodes.reaches = () => true;
    await nodes.pass(300);
    expect(nodes.isAdmitted('d')).toBe(false);
    links.isLost = () => false;
    await nodes.ready('d');
  });

  it('an assignment that is not committed admits no node', async () => {
    const { nodes, links } = await founded(engine);
    await nodes.ended(nodes.node('a').members.add('d', addressOf('d')));
    const { lastIndex } = nodes.node('a').status().engine;
    const isProposed = () => nodes.node('a').status().engine.lastIndex > lastIndex;
    links.isLost = (from, to) => from === 'a' && to !== 'd' && isProposed();
    nodes.launch('d', 'join', ['a']);
    await nodes.until(isProposed);
    await nodes.pass(150);
    expect(nodes.isAdmitted('d')).toBe(false);
  });

  it('a change and its reversal are a conflict, also for a leader that got them in a snapshot', async () => {
    const { nodes } = await founded(engine);
    const { members } = nodes.node('a');
    await nodes.join('d', 'a', 'learner');
    await nodes.write('b');
    const { index: ifIndex } = members.known();
    nodes.lagging.add('b');
    await nodes.ended(members.promote('d'));
    await nodes.ended(members.execute({ type: 'set', id: 'd', role: 'learner' }, 1000));
    await nodes.ended(nodes.node('a').takeSnapshot());
    nodes.lagging.clear();
    for (const leader of ['a', 'b']) {
      await nodes.ended(members.transferLeadership(leader));
      const removal = members.execute({ type: 'remove', id: 'd', ifIndex }, 1000);
      await expect(nodes.ended(removal)).rejects.toMatchObject({ code: 'CONFLICT' });
    }
  });

  it('one request adds a voter that connects only later', async () => {
    const { nodes } = await founded(engine);
    const request = { type: 'set', id: 'd', role: 'voter', urls: { peer: addressOf('d') } } as const;
    const change = nodes.node('a').members.execute(request, 5000);
    await nodes.pass(200);
    nodes.launch('d', 'existing', ['a']);
    expect((await nodes.ended(change)).waitsFor).toBeUndefined();
  });

  it('an added node waits while the disk of the leader is full, and says so', async () => {
    const nodes = new AddressedNodes(engine);
    const space = { isFull: false, reserveLeft: 0.9, retry: async () => undefined };
    await nodes.found(['a'], { breakStorage: (storage) => Object.assign(storage, { space }) });
    await nodes.ended(nodes.node('a').members.add('d', addressOf('d')));
    space.isFull = true;
    nodes.launch('d', 'existing', ['a']);
    await nodes.pass(1000);
    expect(nodes.node('d').status().reason).toContain('a leader whose disk is not full');
    space.isFull = false;
    await nodes.ready('d');
  });

  it('a new member corrects its record of a wiped disk', async () => {
    const { nodes } = await founded(engine);
    nodes.crash('c');
    await nodes.join('d', 'a', 'learner');
    const { incarnations } = nodes.storages.get('d') ?? expect.unreachable();
    await incarnations.record('c', 'e'.repeat(32));
    nodes.launch('c', 'none', []);
    await nodes.until(() => nodes.node('d').status().connected.includes('c'));
    expect(incarnations.known('c')).toBe(nodes.storages.get('c')?.incarnations.own);
  });

  it('a wrong record does not mark a new node that lists only one peer', async () => {
    const { nodes } = await founded(engine);
    await nodes.storages.get('b')?.incarnations.record('d', 'e'.repeat(32));
    await nodes.ended(nodes.node('a').members.add('d', addressOf('d')));
    // With two nodes in its `peers`, d could be one of two founders until it has found its cluster.
    nodes.reaches = (_, to) => to !== 'd';
    nodes.launch('d', 'peers', ['a', 'd']);
    await nodes.pass(10);
    await nodes.until(() => nodes.node('d').status().founders.includes('b'));
    nodes.reaches = (from, to) => from === 'b' || to !== 'd';
    await nodes.until(() => nodes.failures.get('d') === 'INCARNATION_LOST');
    nodes.crash('b');
    nodes.reaches = () => true;
    nodes.launch('d', 'peers', ['a', 'd']);
    await nodes.ready('d');
  });
});

describe.each(engineNames)('a founder without an assignment, with %s,', (engine) => {
  const founders = ['a', 'b', 'c', 'd', 'e'];

  /** Founds a cluster in which the `crashed` founders are accepted, but crash before they store their admission. */
  async function foundWithout(crashed: readonly string[], all = founders) {
    const nodes = new AddressedNodes(engine);
    for (const id of crashed)
      nodes.launch(id, 'new', all, {
        breakStorage: ({ incarnations }) => vi.spyOn(incarnations, 'admit').mockImplementationOnce(hang),
      });
    for (const id of all.filter((each) => !crashed.includes(each))) nodes.launch(id, 'new', all);
    await nodes.write('a');
    for (const id of crashed) nodes.crash(id);
    const { members } = nodes.node('a');
    await nodes.ended(members.transferLeadership('a'));
    await nodes.join('x', 'a', 'learner');
    return { nodes, members };
  }

  it('keeps a working founder from leaving until it is started', async () => {
    const { nodes, members } = await foundWithout(['c'], ['a', 'b', 'c']);
    const replace = () => nodes.ended(members.replace('b', 'x', { timeoutMs: 2000 }));
    await expect(replace()).rejects.toThrow(
      'c may need b for its admission: start c, or remove or replace it',
    );
    nodes.launch('c', 'new', ['a', 'b', 'c']);
    await replace();
    nodes.crash('b');
    expect(await nodes.write('c')).toBe(2);
  });

  it('is not assigned to a disk that has not taken part, by a leader that has met no other', async () => {
    const { nodes, members } = await foundWithout(['e']);
    await nodes.ended(members.promote('x'));
    await nodes.ended(members.transferLeadership('x'));
    nodes.wipe('e');
    nodes.reaches = (...ends) => !ends.includes('e') || ends.includes('x');
    // A storage may count writes before the admission. The leader must not take them for a sign of it.
    nodes.launch('e', 'new', founders, {
      breakStorage: (storage) => Object.defineProperty(storage, 'writeCount', { value: 1 }),
    });
    await nodes.until(() => nodes.node('x').status().connected.includes('e'));
    await nodes.join('y', 'x', 'learner');
    await nodes.pass(1000);
    expect(nodes.isAdmitted('e')).toBe(false);
  });

  it('is not assigned to a disk that has taken part only under another id', async () => {
    const { nodes, members } = await foundWithout(['c'], ['a', 'b', 'c']);
    await nodes.ended(members.promote('x'));
    await nodes.ended(members.transferLeadership('x'));
    // The disk that joins as y was once started as c, and only x has recorded that.
    nodes.wipe('y');
    const reused = nodes.storages.get('y') ?? expect.unreachable();
    await nodes.storages.get('x')?.incarnations.record('c', reused.incarnations.own);
    await nodes.join('y', 'x', 'learner');
    await nodes.pass(1000);
    await nodes.ended(members.transferLeadership('a'));
    nodes.reaches = (...ends) => !ends.includes('c') || !ends.includes('x');
    nodes.launch('c', 'new', ['a', 'b', 'c']);
    expect(await nodes.write('c')).toBe(2);
  });

  it('does not keep a learner from being promoted', async () => {
    const { nodes, members } = await foundWithout(['e']);
    expect(await nodes.ended(members.promote('x'))).toContainEqual(
      expect.objectContaining({ id: 'x', role: 'voter' }),
    );
  });

  it.each([
    { crashed: ['d', 'e'], order: ['d', 'e'] },
    { crashed: ['e'], order: ['d', 'e'] },
    { crashed: ['e'], order: ['e', 'd'] },
  ])('and another dead founder can both leave: $crashed in the order $order', async ({ crashed, order }) => {
    const { nodes, members } = await foundWithout(crashed);
    const [first = '', second = ''] = order;
    nodes.crash('d');
    await nodes.ended(members.replace(first, 'x'));
    expect((await nodes.ended(members.remove(second))).map(({ id }) => id)).toEqual(['a', 'b', 'c', 'x']);
  });

  it('asks to be replaced if the founders that could admit it are gone', async () => {
    const { nodes, members } = await foundWithout(['e']);
    nodes.crash('d');
    await nodes.ended(members.replace('d', 'x'));
    await nodes.join('y', 'a', 'learner');
    nodes.crash('c');
    await nodes.ended(members.replace('c', 'y'));
    nodes.launch('e', 'new', founders);
    await nodes.pass(1000);
    expect(nodes.node('e').status().reason).toContain('If too many founders have left, replace this node');
  });
});
