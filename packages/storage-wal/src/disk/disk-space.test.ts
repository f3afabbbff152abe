import { expect, it } from 'vitest';
import { diskSpaceOf } from './disk-space.js';

it('counts blocks in units of frsize, and otherwise of bsize', () => {
  const space = { freeBytes: 8192, totalBytes: 40_960 };
  expect(diskSpaceOf({ blocks: 10, bavail: 2, bsize: 2 ** 20, frsize: 4096 })).toEqual(space);
  expect(diskSpaceOf({ blocks: 10, bavail: 2, bsize: 4096 })).toEqual(space);
});
