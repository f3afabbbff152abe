import { methods } from '@synod/etcd-client/internal/wire';
import { Histogram } from '@synod/telemetry';
import { RecentTraffic } from '@synod/telemetry/internal';
import { expect, onTestFinished, test, vi } from 'vitest';
import { CallMetrics } from './call-traffic.js';

test('measures a call after the global Promise was replaced, as by Bluebird', async () => {
  const put = methods.find(({ method }) => method === 'Put') ?? expect.unreachable();
  const metrics = new CallMetrics(new RecentTraffic());
  // The first reading starts the measurement.
  metrics.values();
  const observe = vi.spyOn(Histogram.prototype, 'observe');
  onTestFinished(() => observe.mockRestore());
  vi.stubGlobal('Promise', class extends Promise<unknown> {});
  onTestFinished(() => void vi.unstubAllGlobals());
  await metrics.intercept(put, { metadata: () => undefined }, async () => ({}));
  expect(observe).toHaveBeenCalledOnce();
});
