import { expect, it } from 'vitest';
import { resolveSharedLimits, withTiming } from './options.js';

it('a change of timing keeps the values that it leaves undefined', () => {
  const sizes = { entryBytesMax: 1, saveBytesMax: 1, uncommittedBytesMax: 1, dataBytesMax: 1 };
  const settings = { ...resolveSharedLimits({ electionTicks: 50 }), ...sizes };
  const changed = withTiming(settings, { electionTicks: undefined, heartbeatTicks: 3 });
  expect(changed).toMatchObject({ electionTicks: 50, heartbeatTicks: 3 });
});
