import { expect, it } from 'vitest';
import type { ClusterDocument, Finding } from '../gateway/documents.js';
import { demoRemedy } from './demo-remedy.js';

const nodes = [
  { id: 'n1', process: { exit: { signal: 'SIGKILL' } } },
  { id: 'n2', process: { exit: { code: 1 } } },
];
const faults = [
  { type: 'partition', nodes: ['n3'] },
  { type: 'pause', nodes: ['n4'] },
  { type: 'slow-disk', nodes: ['n5'] },
];

function remedyOf(code: string, about: readonly string[], faultsEnabled = true): string | undefined {
  const cluster = { nodes, gateway: { faultsEnabled, faults } } as unknown as ClusterDocument;
  return demoRemedy({ code, nodes: about } as Finding, cluster);
}

it.each([
  ['NODE_DOWN', ['n1'], 'Press Restart on n1.'],
  ['LINK_BROKEN', ['n3'], 'Press Reconnect on n3.'],
  ['PROCESS_PAUSED', ['n4'], 'Press Resume on n4.'],
  ['DISK_SLOW', ['n5'], 'Press Heal all in the panel "Faults".'],
  ['NO_QUORUM', [], 'Press Restart on n1, Reconnect on n3, Resume on n4 and Heal all in the panel "Faults".'],
])('names the buttons that end %s', (code, about, remedy) => {
  expect(remedyOf(code, about)).toBe(remedy);
});

it('leaves the advice of the diagnosis for a fault that nobody has injected', () => {
  expect(remedyOf('NODE_DOWN', ['n2'])).toBeUndefined();
  expect(remedyOf('DISK_SLOW', ['n3'])).toBeUndefined();
  expect(remedyOf('STATE_DIVERGED', ['n3'])).toBeUndefined();
  expect(remedyOf('NODE_DOWN', ['n1'], false)).toBeUndefined();
});
