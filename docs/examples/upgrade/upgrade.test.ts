import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { openCluster } from 'synod/testing';
import { visits1 } from './visits-1.ts';
import { visits2 } from './visits-2.ts';

test('a rolling upgrade keeps the visits', async (context) => {
  const cluster = await openCluster(visits1);
  context.after(() => cluster.close());
  const upgrade = (id: string) => cluster.stop(id).then(() => cluster.start(id, visits2));
  await cluster.node('n1').commands.visit('/home');

  const n1 = await upgrade('n1');
  await n1.commands.visit('/home');
  assert.equal(await n1.read((state) => state.pages.get('/home')), 2);
  const sum = ({ pages }: typeof visits1.initial) => [...pages.values()].reduce((all, one) => all + one, 0);
  assert.equal(await n1.read((state) => state.total, { previous: { 1: sum } }), 2);
  await assert.rejects(n1.commands.reset('/home'), { code: 'UNKNOWN_COMMAND' });

  await upgrade('n2');
  await upgrade('n3');
  while (n1.version < 2) await setTimeout(10);
  assert.equal(await n1.read((state) => state.total), 2);
  assert.equal(await n1.commands.reset('/home'), true);
});
