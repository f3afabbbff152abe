import { expect, it } from 'vitest';
import { ProgressWatch } from './progress-watch.js';

it('does not suspect a node for the time in which there was no leader', () => {
  const driver: { leader?: string } = {};
  const dependencies = {
    ...{ id: 'n1', tickMs: 1000, driver, storage: {}, applied: {}, diskSpace: {} },
    saves: { inFlight: new Set(), completed: 0 },
    reads: { completedBarriers: 0, probe: () => {} },
  };
  const watch = new ProgressWatch(
    dependencies as unknown as ConstructorParameters<typeof ProgressWatch>[0],
    500,
  );
  const after = (seconds: number) => {
    for (let tick = 0; tick < seconds; tick++) watch.tick();
    return watch.describe();
  };
  expect(after(20)).toBeUndefined();
  driver.leader = 'n2';
  expect(after(1)).toBe('n1 is catching up after a time without a leader');
  expect(after(3)).toMatch(/has not caught up with the leader n2 .* check its disk/);
});
