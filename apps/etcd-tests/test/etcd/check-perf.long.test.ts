/** `etcdctl check perf` has limits on throughput and latency, so vitest.config.ts runs this file alone. */
import { requireProgram, Subprocess } from '@synod/testing/internal/processes';
import { expect, it, onTestFinished } from 'vitest';
import { EtcdCluster, serverKinds } from '../../src/etcd-cluster.js';

it.for(serverKinds)('etcdctl check perf passes on %s', async (kind, context) => {
  requireProgram(context, 'etcdctl', 'etcd-client');
  if (kind === 'etcd') requireProgram(context, 'etcd', 'etcd-server');
  const cluster = await EtcdCluster.start(kind);
  onTestFinished(() => cluster.stop());
  const flags = ['--dial-timeout=30s', '--command-timeout=30s', `--endpoints=${cluster.urls}`];
  const etcdctl = new Subprocess(['etcdctl', ...flags, 'check', 'perf']);
  onTestFinished(async () => void (await etcdctl.stop()));
  await etcdctl.result();
  expect(etcdctl.output.trim()).toMatch(/\nPASS$/);
});
