/** Cases about admitting and refusing peers. */
import type { HelloRefusal } from '@synod/core';
import { assert } from '../contract-check.js';
import {
  casesOf,
  incarnationOf,
  type TransportCase,
  type TransportTrial,
  type TransportUnderTest,
} from './transport-trial.js';

/** Returns the cases about hellos. */
export function admissionCases(underTest: TransportUnderTest): readonly TransportCase[] {
  return casesOf(underTest, {
    'connects two nodes after both have admitted each other': async (trial) => {
      const pair = await trial.startPair();
      for (const [node, other] of [pair, [pair[1], pair[0]] as const]) {
        assert(node.transport.local === node.id, `the transport of ${node.id} has the id of the node`);
        const hello = node.hellos.find(({ id }) => id === other.id);
        assert(hello !== undefined, `admit() of ${node.id} was called for ${other.id}`);
        assert(
          hello.incarnation === incarnationOf(other.id),
          `the hello of ${other.id} contains its incarnation`,
        );
      }
      await trial.until(
        () => pair.every(({ recorded }) => recorded.some((each) => each.startsWith('up'))),
        'both nodes are notified',
      );
    },

    'waits for admit() to resolve, and delivers no payloads before': async (trial) => {
      let answer: (refusal: HelloRefusal | undefined) => void = () => {};
      const a = await trial.start('a');
      const b = await trial.start('b', (node) => {
        node.decide = () =>
          new Promise((resolve) => {
            answer = resolve;
          });
      });
      await trial.until(() => b.hellos.length > 0, 'admit() of b is called for a');
      for (let tries = 0; tries < 5; tries++) {
        assert(!a.send('b', 0, Uint8Array.of(1)), 'a payload before the admission is dropped');
        await trial.quiet();
      }
      assert(
        a.transport.connected().length + b.transport.connected().length === 0,
        'neither node is connected',
      );
      answer(undefined);
      b.decide = () => Promise.resolve(undefined);
      await trial.untilConnected(a, b);
      assert(b.payloads.length === 0, 'dropped payloads do not arrive');
    },

    'does not connect a refused node, and reports the code and reason to it': async (trial) => {
      const refusal: HelloRefusal = {
        code: 'INCARNATION_LOST',
        reason: 'a is known with another incarnation',
      };
      const a = await trial.start('a');
      const b = await trial.start('b', (node) => {
        node.decide = () => Promise.resolve(refusal);
      });
      await trial.until(() => a.refusals.length > 0, 'a is notified that b refused it');
      const [reported] = a.refusals;
      assert(
        reported?.peer === 'b' && reported.refusal.code === refusal.code,
        'the refusal has the code that the handler returned',
      );
      assert(
        reported.refusal.reason.includes(refusal.reason),
        'the refusal has the reason that the handler returned',
      );
      assert(!a.send('b', 0, Uint8Array.of(1)), 'payloads for a node that refused are dropped');
      await trial.quiet();
      for (const node of [a, b]) {
        assert(node.transport.connected().length === 0, `${node.id} is not connected`);
        assert(
          !node.recorded.some((each) => each.startsWith('up')),
          `onPeerUp() of ${node.id} is not called`,
        );
      }
      assert(b.payloads.length === 0, 'payloads of a refused node do not arrive');
    },

    'connects the other nodes if two nodes refuse each other': connectsOthers,
  });
}

async function connectsOthers(trial: TransportTrial): Promise<void> {
  const [a, b, c] = [
    await trial.start('a'),
    await trial.start('b'),
    await trial.start('c', (node) => {
      node.decide = ({ id }) =>
        Promise.resolve(
          id === 'a' ? { code: 'UNKNOWN_NODE', reason: 'not in the list of peers' } : undefined,
        );
    }),
  ];
  await trial.untilConnected(a, b);
  await trial.untilConnected(b, c);
  await trial.deliver(b, c, 1, Uint8Array.of(1));
  assert(!c.transport.connected().includes('a'), 'c is not connected to a, which it refused');
}
