import { expect, it } from 'vitest';
import type { WorkersDocument } from '../gateway/documents.js';
import { workerFindings } from './worker-findings.js';

const states = {
  serving: { process: { state: 'running' }, reason: 'Healthy.' },
  drained: { process: { state: 'running' }, reason: 'Drained.' },
  unregistered: { process: { state: 'running' } },
  killed: { process: { state: 'stopped', exit: { message: 'killed by SIGKILL' } } },
};

it.each<[(keyof typeof states)[], string, string]>([
  [['serving', 'drained', 'killed'], 'warning', 'The worker w3 is down.'],
  [
    ['drained', 'drained', 'killed'],
    'critical',
    'No worker takes requests: w3 is down; w1 and w2 have the weight 0.',
  ],
  [
    ['unregistered', 'killed', 'killed'],
    'critical',
    'No worker takes requests: w2 and w3 are down; w1 is not registered.',
  ],
  [['killed', 'killed', 'killed'], 'critical', 'No worker is left.'],
])('says of the workers %j whether any takes requests', (names, severity, headline) => {
  const workers = names.map((name, at) => ({ id: `w${at + 1}`, ...states[name] }));
  const weights = Object.fromEntries(workers.map(({ id }, at) => [id, names[at] === 'drained' ? 0 : 1]));
  const document = { workers, balancing: { weights } } as unknown as WorkersDocument;
  expect(workerFindings(document)).toMatchObject([{ severity, headline }]);
});
