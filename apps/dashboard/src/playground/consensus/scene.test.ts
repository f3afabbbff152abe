import { InvalidArgumentError, Random } from '@synod/core';
import { expect, it } from 'vitest';
import { describeStep } from '../../viewer/describe-step.js';
import { addAction, formatLink, openLink, removeAction, type Scene } from './scene.js';
import { parseAction } from './script.js';

const linesOf = ({ trace }: Scene) =>
  trace.steps.map((step) =>
    JSON.stringify([step.atUs, step.node, step.state, describeStep(step, trace.engine)]),
  );

it.each(['raft', 'paxos'])(
  '%s: an action at any step keeps the past, and a link repeats the run',
  (engine) => {
    const random = new Random(engine);
    const actions =
      'write-n1 write-n2 write-n3 read-n2 campaign-n3 crash-n1 restart-n1 pause-n2 resume-n2 cut-n1-n3 heal-n3-n1 drop-n2-n3-0 delay-n3-n2';
    let scene = openLink(`?engine=${engine}&seed=7`);
    for (const text of actions.split(' ')) {
      const position = random.integer(2, (scene.trace.steps.length / 2) | 0);
      const past = linesOf(scene).slice(0, position + 1);
      scene = addAction({ ...scene, position }, parseAction(text, scene.script));
      expect(linesOf(scene).slice(0, scene.position)).toEqual(past);
    }
    const opened = openLink(formatLink(scene));
    expect([opened.position, linesOf(opened)]).toEqual([scene.position, linesOf(scene)]);
  },
);

it.each(['raft', 'paxos'])('%s: without election timeouts, no node campaigns', (engine) => {
  expect(openLink(`?engine=${engine}&timeouts=off`).trace.marked).toHaveLength(0);
});

it('removing an action gives the run without it', () => {
  expect(linesOf(removeAction(openLink('?script=2000:crash-n1'), 0))).toEqual(linesOf(openLink('?script=')));
});

it.each([
  'engine=zab',
  'lesson=none',
  'nodes=1000',
  'seed=-1',
  'seed=',
  'step=x',
  'script=:crash-n1',
  'script=300001:crash-n1',
  'script=crash-n1',
  'script=1e12:crash-n1',
  'script=1:crash-n4',
  'script=1:cut-n1',
  'script=1:cut-n1-n1',
])('refuses a link with %s', (query) => {
  expect(() => openLink(`?${query}`)).toThrow(InvalidArgumentError);
});

it('refuses a link with too many actions', () => {
  expect(() => openLink(`?script=${'1:write-n1,'.repeat(501)}`)).toThrow('number of actions');
});
