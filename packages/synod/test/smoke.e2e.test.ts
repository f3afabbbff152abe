/** One short path through the built package, with three real processes. */

import { temporaryDirectory, waitFor } from '@synod/testing/internal/processes';
import { expect, it, onTestFinished } from 'vitest';
import { ProcessCluster } from './support/process-cluster.js';

it('calls continue while the leader is killed and restarted, and all nodes end with the same state', async () => {
  const cluster = new ProcessCluster(await temporaryDirectory('smoke'), 'raft');
  onTestFinished(() => cluster.close());
  await cluster.found();
  await cluster.progress();
  const leader = await waitFor('a leader', async () => {
    const reply = await cluster.request('n1', 'leader');
    return typeof reply === 'string' && reply;
  });
  await cluster.stop(leader, 'kill');
  await cluster.progress();
  cluster.start(leader);
  await cluster.progress();
  for (const id of cluster.ids) await cluster.request(id, 'stopCalls');
  const [state, ...others] = await Promise.all(cluster.ids.map((id) => cluster.request(id, 'state')));
  expect(others).toEqual([state, state]);
});
