import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { ItemQueue } from './item-queue.js';

const step = fc.constantFrom<number | 'shift' | 'clear'>(
  0,
  1,
  300,
  16_383,
  16_384,
  'shift',
  'shift',
  'shift',
  'shift',
  'clear',
);

it('returns copies of its items in order, however pushes and shifts alternate', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      const queue = new ItemQueue();
      const model: Buffer[] = [];
      for (const [at, one] of steps.entries()) {
        if (one === 'clear') {
          queue.clear();
          model.length = 0;
        } else if (one === 'shift') {
          const item = queue.shift();
          expect(item && Buffer.from(item).toString('hex')).toBe(model.shift()?.toString('hex'));
        } else {
          const item = Buffer.alloc(one, at + 1);
          model.push(Buffer.from(item));
          queue.push(item, false);
          item.fill(0);
        }
        expect(queue.length).toBe(model.length);
      }
    }),
  );
});
