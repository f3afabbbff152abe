import dns from 'node:dns';
import type { PeerCalls } from '@synod/node';
import { expect, it, onTestFinished, vi } from 'vitest';
import { LinkMonitor, probePort } from './link-monitor.js';
import { Occurrences } from './occurrences.js';
import { ProcessMonitor } from './process-monitor.js';

it('probes of a name that gets no answer share one lookup, and report it as unresolved', async () => {
  const lookup = vi.spyOn(dns, 'lookup').mockReturnValue();
  onTestFinished(() => lookup.mockRestore());
  for (const scheme of ['ws', 'wss', 'http'])
    expect(await probePort(`${scheme}://probed.test:1`, 1)).toEqual({ result: 'unresolved' });
  expect(lookup.mock.calls.filter(([host]) => host === 'probed.test')).toHaveLength(1);
});

it('remembers the jumps of a lossy link while it is broken, for 15 seconds', async () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const process = new ProcessMonitor();
  const link = new LinkMonitor({ id: 'n2', address: '' }, 'connected', new Occurrences(), process);
  const peers = { call: async () => new Uint8Array() } as unknown as PeerCalls;
  for (const delayMs of [1, 400, 1, 400]) {
    vi.spyOn(process, 'idleMsSince').mockReturnValue(delayMs);
    await link.ping(peers, '');
  }
  vi.advanceTimersByTime(10_000);
  link.observe({ type: 'peerDown', peer: 'n2', reason: 'silence' });
  vi.advanceTimersByTime(14_000);
  expect(link.document().jumps).toBe(2);
  vi.advanceTimersByTime(1_000);
  expect(link.document()).toMatchObject({ jumps: 0, jumpsAtBreak: 2 });
});
