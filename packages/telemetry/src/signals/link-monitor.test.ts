import dns from 'node:dns';
import { expect, it, onTestFinished, vi } from 'vitest';
import { probePort } from './link-monitor.js';

it('probes of a name that gets no answer share one lookup, and report it as unresolved', async () => {
  const lookup = vi.spyOn(dns, 'lookup').mockReturnValue();
  onTestFinished(() => lookup.mockRestore());
  for (const scheme of ['ws', 'wss', 'http'])
    expect(await probePort(`${scheme}://probed.test:1`, 1)).toEqual({ result: 'unresolved' });
  expect(lookup.mock.calls.filter(([host]) => host === 'probed.test')).toHaveLength(1);
});
