/** A test of a scheduled job under fake timers. */
import { startEtcd } from '@synod/etcd-server';
import { expect, it, onTestFinished, vi } from 'vitest';

it('sends the invoices every night', async () => {
  vi.useFakeTimers({ now: new Date('2030-01-01T02:59:00Z') });
  onTestFinished(() => void vi.useRealTimers());
  await using etcd = await startEtcd();
  const sendInvoices = vi.fn();
  await etcd.client.schedule('invoices', '0 3 * * *', sendInvoices);

  await vi.advanceTimersByTimeAsync(60_000);
  expect(sendInvoices).toHaveBeenCalledTimes(1);

  vi.setSystemTime('2030-01-02T02:59:00Z');
  await vi.advanceTimersByTimeAsync(60_000);
  expect(sendInvoices).toHaveBeenCalledTimes(2);
});
