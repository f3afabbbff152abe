/** A committed command on which the state machine throws. */
import { expect, it, onTestFinished } from 'vitest';
import { add, Counter } from './counter.js';
import { eventually, TestCluster } from './raft-cluster.js';

it('stops all nodes at each start, and takes effect once the state machine is fixed', async () => {
  const ids = ['n1', 'n2', 'n3'];
  let isFixed = false;
  const cluster = new TestCluster(3, {
    createCounter: () => {
      const counter = new Counter();
      const { apply } = counter;
      counter.apply = (index, command) => {
        if (command[0] === 13 && !isFixed) throw new Error('unlucky');
        return apply.call(counter, index, command);
      };
      return counter;
    },
  });
  onTestFinished(() => cluster.stopAll());
  const expectAllToFail = async () => {
    for (const id of ids) await expect(cluster.member(id).node.failed).rejects.toThrow('unlucky');
    for (const id of ids) await cluster.stop(id);
  };
  await cluster.startAll();
  const { node } = await cluster.leader();
  await node.propose(add(1));
  await expect(node.propose(add(13))).rejects.toMatchObject({ code: 'REPLICA_FAILED' });
  await expectAllToFail();
  await cluster.startAll();
  await expectAllToFail();

  isFixed = true;
  await cluster.startAll();
  await eventually(() => ids.every((id) => cluster.member(id).counter.total === 14));
}, 60_000);
