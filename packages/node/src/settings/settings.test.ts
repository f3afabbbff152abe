import { expect, it } from 'vitest';
import { parseSettings } from './settings.js';

it.each([
  [{ snapshotCount: 5 }, 'did you mean snapshotEntries?'],
  [{ heartbeatMS: 5 }, 'did you mean heartbeatMs?'],
  [{ directory: 'data' }, 'use openSystemNode instead of openNode, embed instead of startEtcd'],
  [{ timing: { electionTimeoutMs: 900 } }, 'write electionTimeoutMs directly in the options'],
])('names the setting that %o probably means', (options, advice) => {
  expect(() => parseSettings(options as object, 'node')).toThrow(advice);
});
