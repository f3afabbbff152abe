import { ManualClock } from '@synod/core/memory';
import { expect, it, vi } from 'vitest';
import type { NodeTiming } from '../node-options.js';
import { EarlyElections } from './leadership.js';

it("a peer that connects does not postpone the campaign after the leader's death", () => {
  const clock = new ManualClock();
  const members = ['a', 'b', 'c'].map((id) => ({ id, role: 'voter' }));
  const deps = {
    id: 'c',
    clock,
    defer: (run: () => void) => run(),
    transport: { connected: () => ['b'] },
    lifecycle: { state: 'running' },
    driver: {
      leader: 'a' as string | undefined,
      status: () => ({ term: 1, membership: { members, outgoingVoters: [] } }),
      step: () => (deps.driver.leader = undefined),
    },
    calls: { campaign: vi.fn() },
  };
  const timing = { tickMs: 50, heartbeatTicks: 1, electionTicks: 10 } as NodeTiming;
  const elections = new EarlyElections(
    deps as unknown as ConstructorParameters<typeof EarlyElections>[0],
    timing,
  );
  elections.peerDown('a');
  clock.advance(50);
  elections.plan();
  // Its turn comes second, 70 ms after the death.
  clock.advance(30);
  expect(deps.calls.campaign).toHaveBeenCalledOnce();
});
