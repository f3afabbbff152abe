import { connect } from '@synod/etcd-client';
import { expect, it, onTestFinished, vi } from 'vitest';
import { DemoWorkers } from './demo-workers.js';
import { WorkerTraffic } from './worker-traffic.js';

vi.mock('@synod/etcd-client', { spy: true });

it('shows only the address of the current process of a worker', async () => {
  const registered = ['127.0.0.1:1', '127.0.0.1:2'].map((address) => ({
    address,
    url: `http://${address}`,
    metadata: { id: 'w1' },
  }));
  const client = { discover: () => [registered], leader: () => [], keys: () => ({ watch: () => [] }) };
  vi.mocked(connect).mockReturnValue({ ...client, close: async () => {} } as never);
  const workers = new DemoWorkers(['w1'], [], {});
  onTestFinished(() => workers.stop());
  await workers.add('w1', {} as never);
  const { process } = workers.all.get('w1') ?? expect.unreachable();
  vi.spyOn(process, 'start').mockImplementation(() => {});
  const address = vi.spyOn(process, 'address', 'get').mockReturnValue('127.0.0.1:2');
  vi.spyOn(WorkerTraffic.prototype, 'update').mockImplementation(() => {});
  workers.start();
  const shown = () => workers.document().workers[0]?.addresses;
  await expect.poll(shown).toEqual(['127.0.0.1:2']);

  // The worker has restarted, and cannot register.
  address.mockReturnValue('127.0.0.1:3');
  expect(shown()).toEqual([]);
});
