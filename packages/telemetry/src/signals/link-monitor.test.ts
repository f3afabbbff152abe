import dns from 'node:dns';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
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

it.each([
  ['this process waits for a CPU', { cpuWaitMs: 290, peerLateMs: 0, roundTripMs: 300 }, false],
  ['the peer waits for a CPU', { cpuWaitMs: 0, peerLateMs: 290, roundTripMs: 300 }, false],
  ['both wait for less than the delay', { cpuWaitMs: 200, peerLateMs: 200, roundTripMs: 700 }, true],
])('judges late pings during which %s', async (_, late, isSlow) => {
  const { link, ping } = pinged();
  for (let count = 0; count < 10; count++) await ping({ cpuWaitMs: 0, peerLateMs: 0, roundTripMs: 1 });
  for (let count = 0; count < 10; count++) await ping(late);
  expect(link.document().network?.growth !== undefined).toBe(isSlow);
});

it('does not take the normal delay of a distant peer for a growth, after a time in which that peer was busy', async () => {
  const { link, ping } = pinged();
  for (const peerLateMs of [100, 0])
    for (let count = 0; count < 10; count++) await ping({ cpuWaitMs: 0, peerLateMs, roundTripMs: 80 });
  expect(link.document().network).toEqual({ ms: 80 });
});

it('tells how long the current turn may have waited for a CPU, once ticks are late', () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  let waitMs = 0;
  vi.spyOn(fs, 'readFileSync').mockImplementation(() => `1 ${waitMs * 1e6} 1`);
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.useRealTimers();
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
  const monitor = new ProcessMonitor();
  monitor.tick();
  expect(monitor.readCpuWaitMs()).toBeUndefined();
  waitMs = 100;
  vi.advanceTimersByTime(350);
  monitor.tick();
  expect(monitor.recentCpuWaitMs()).toBe(process.platform === 'linux' ? 100 : 0);
  vi.advanceTimersByTime(100);
  expect(monitor.recentCpuWaitMs()).toBe(0);
});

/** Returns a link, and a function that pings over it and lets a second pass. */
function pinged() {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const process = new ProcessMonitor();
  const link = new LinkMonitor({ id: 'n2', address: '' }, 'connected', new Occurrences(), process);
  let waitedMs = 0;
  vi.spyOn(process, 'readCpuWaitMs').mockImplementation(() => waitedMs);
  const ping = async (times: Record<'cpuWaitMs' | 'peerLateMs' | 'roundTripMs', number>) => {
    const call = async () => {
      vi.advanceTimersByTime(times.roundTripMs);
      waitedMs += times.cpuWaitMs;
      return Buffer.from(`${Date.now()}  ${times.peerLateMs}`);
    };
    await link.ping({ call } as unknown as PeerCalls, '');
    link.document();
    vi.advanceTimersByTime(1_000 - times.roundTripMs);
  };
  return { link, ping };
}
