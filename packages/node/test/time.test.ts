import { describe, expect, it, vi } from 'vitest';
import { openSolo, type Solo } from './single-node.js';

/** Simulates a suspended process: the time advances without firing timers. */
function pause({ clock }: Solo, durationMs: number): void {
  const now = clock.now.bind(clock);
  vi.spyOn(clock, 'now').mockImplementation(() => now() + durationMs);
}

function inputs({ engine }: Solo): unknown[] {
  return [...engine.inputsOf('tick'), ...engine.inputsOf('read')];
}

describe('ticks of the engine', () => {
  it('are stepped once per tick length', async () => {
    const solo = await openSolo();
    await solo.tick(5);
    expect(inputs(solo)).toEqual(Array(5).fill({ type: 'tick' }));
  });

  it('include the ticks that were missed while the process was suspended, so that leases expire in time', async () => {
    const solo = await openSolo();
    await solo.tick(3);
    pause(solo, 100);
    await solo.tick(2);
    expect(inputs(solo).slice(3)).toEqual([{ type: 'tick', missed: 10 }, { type: 'tick' }]);
  });

  it('are brought up to date before a lease read, but not for other reads', async () => {
    const solo = await openSolo();
    await solo.tick(3);
    pause(solo, 100);
    await solo.node.read(() => 0);
    expect(solo.engine.inputsOf('tick')).toHaveLength(3);
    await solo.node.read(() => 0, { mode: 'lease' });
    expect(solo.engine.inputsOf('tick').slice(3)).toEqual([{ type: 'tick', missed: 9 }]);
    await solo.node.read(() => 0, { mode: 'lease' });
    expect(solo.engine.inputsOf('tick')).toHaveLength(4);
  });
});
