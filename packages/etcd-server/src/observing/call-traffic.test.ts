import { methods, status } from '@synod/etcd-client/internal/wire';
import { Histogram } from '@synod/telemetry';
import { RecentTraffic } from '@synod/telemetry/internal';
import { expect, onTestFinished, test, vi } from 'vitest';
import { CallMetrics, countCalls } from './call-traffic.js';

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

test('reports a client that always gives up, however soon, but counts only long waits as timeouts', () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const put = methods.find(({ method }) => method === 'Put') ?? expect.unreachable();
  const traffic = new RecentTraffic();
  const { onCall } = countCalls(traffic);
  const end = (address: string, code: number, waitedMs: number) => {
    const call = { address, timeoutMs: undefined, requestBytes: 0, responseBytes: 0 };
    onCall(put, code, code === status.ok ? undefined : 'canceled', {
      ...call,
      startMs: performance.now() - waitedMs,
    });
  };
  for (let second = 0; second < 20; second++) {
    vi.advanceTimersByTime(1_000);
    end('10.0.0.1', status.canceled, 20);
    end('10.0.0.2', second % 2 ? status.canceled : status.ok, 20);
  }
  expect(traffic.document()).toMatchObject({
    refusals: [],
    stalls: [{ operation: 'Put', subject: '"10.0.0.1"' }],
  });
  end('10.0.0.2', status.deadlineExceeded, 200);
  expect(traffic.document().refusals).toMatchObject([{ kind: 'TIMED_OUT' }]);
});
