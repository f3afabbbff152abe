import { expect, it } from 'vitest';
import { membersOf } from '../../index.js';
import { SimulatedDisk } from './simulated-disk.js';

it('has the members of its snapshot after a late write for an older snapshot', () => {
  const disk = new SimulatedDisk();
  const membership = membersOf('n2 n4 n5');
  disk.store({ meta: { index: 5, term: 2, membership }, bytes: new Uint8Array() });
  disk.apply({
    receipt: { sequence: 1 },
    discardThrough: { index: 4, term: 1 },
    truncateFrom: 5,
    entries: [{ index: 5, term: 2, kind: 'noop', data: new Uint8Array() }],
  });
  expect(disk.membership).toEqual(membership);
});
