import { ManualClock } from '@synod/core/memory';
import { expect, it, vi } from 'vitest';
import type { NodeLoop } from '../loop/node-loop.js';
import type { NodeTiming } from '../node-options.js';
import { EarlyElections } from './leadership.js';

it("a peer that connects does not postpone the campaign after the leader's death", () => {
  const clock = new ManualClock();
  const members = ['a', 'b', 'c'].map((id) => ({ id, role: 'voter' }));
  const loop = {
    id: 'c',
    state: 'running',
    leader: 'a' as string | undefined,
    clock,
    platform: { defer: (run: () => void) => run() },
    transport: { connected: () => ['b'] },
    engine: { status: () => ({ term: 1, membership: { members } }) },
    step: () => (loop.leader = undefined),
    campaign: vi.fn(),
  };
  const timing = { tickMs: 50, heartbeatTicks: 1, electionTicks: 10 } as NodeTiming;
  const elections = new EarlyElections(loop as unknown as NodeLoop, timing);
  elections.peerDown('a');
  clock.advance(50);
  elections.plan();
  // Its turn comes second, 70 ms after the death.
  clock.advance(30);
  expect(loop.campaign).toHaveBeenCalledOnce();
});
