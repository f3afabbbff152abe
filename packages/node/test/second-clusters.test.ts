/** Empty disks found no second cluster while a listed node has data. */
import { describe, expect, it } from 'vitest';
import { AddressedNodes } from './addressed-nodes.js';
import { engineNames } from './engines.js';

const three = ['a', 'b', 'c'];
const five = [...three, 'd', 'e'];

describe.each(engineNames)('with %s', (engine) => {
  it('four wiped founders are not admitted while the fifth is down', async () => {
    const nodes = new AddressedNodes(engine);
    await nodes.found(five);
    nodes.crash('e');
    const wiped = five.slice(0, 4);
    for (const id of wiped) nodes.wipe(id);
    for (const id of wiped) nodes.launch(id, 'new', five);
    await nodes.pass(2000);
    expect(wiped.filter((id) => nodes.isAdmitted(id))).toEqual([]);
  });

  it.each([[['a']], [['c']], [['a', 'b']]])(
    'no founder is admitted if only %j are seeded',
    async (seeded) => {
      const nodes = new AddressedNodes(engine);
      for (const id of three) nodes.wipe(id);
      for (const id of seeded) await nodes.storages.get(id)?.incarnations.mark('seeded-epoch', '1-01234567');
      for (const id of three) nodes.launch(id, 'new', three);
      await nodes.pass(2000);
      expect(three.filter((id) => nodes.isAdmitted(id))).toEqual([]);
      for (const id of three) expect(nodes.node(id).status().risk?.code).toBe('SEED_MISMATCH');
    },
  );

  it('a seeded cluster admits an empty new member, and a wiped founder does not stop it', async () => {
    const nodes = new AddressedNodes(engine);
    for (const id of three) nodes.wipe(id);
    for (const id of three) await nodes.storages.get(id)?.incarnations.mark('seeded-epoch', '1-01234567');
    await nodes.found(three);
    await nodes.join('d', 'a', 'voter');
    nodes.wipe('c');
    nodes.launch('c', 'new', three);
    await nodes.pass(1000);
    expect(await nodes.write('d')).toBe(2);
    expect(nodes.node('a').status().risk).toBeUndefined();
  });

  it('a sole founder gets a second voter only once its options name another node', async () => {
    const nodes = new AddressedNodes(engine);
    nodes.launch('a', 'none', []);
    await nodes.write('a');
    await nodes.join('b', 'a', 'learner');
    const advice = expect.stringContaining('restart a with join');
    await expect(nodes.ended(nodes.node('b').members.promote('b'))).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: advice,
    });
    expect(nodes.node('a').status().risk).toEqual({ code: 'PEERS_INCOMPLETE', message: advice });
    nodes.crash('a');
    nodes.launch('a', 'join', ['b']);
    await nodes.ready('a');
    await nodes.ended(nodes.node('b').members.promote('b'));
    expect(nodes.node('a').status().risk).toBeUndefined();
    nodes.crash('b');
    nodes.wipe('a');
    nodes.launch('a', 'join', ['b']);
    await nodes.pass(2000);
    expect(nodes.isAdmitted('a')).toBe(false);
  });

  it('founders with their first peers can be replaced, and a founder that is down prevents no growth', async () => {
    const nodes = new AddressedNodes(engine);
    for (const id of three) nodes.launch(id, 'peers', three);
    await nodes.write('a');
    for (const [lost, id] of Object.entries({ c: 'd', b: 'e' })) {
      nodes.crash(lost);
      await nodes.join(id, 'a', 'learner');
      await nodes.ended(nodes.node('a').members.replace(lost, id));
    }
    await nodes.join('f', 'd', 'voter');
    nodes.crash('a');
    await nodes.pass(2000);
    for (const id of ['g', 'h']) await nodes.join(id, 'd', 'voter');
    expect(await nodes.write('h')).toBe(2);
  });
});
