import fc from 'fast-check';
import { expect, it } from 'vitest';
import { TimerQueue } from './timers.js';

it('orders timers by due time and then by their last start, also after the heap was rebuilt', () => {
  const timer = fc.record({ id: fc.nat(20).map(String), atMs: fc.nat(2) });
  fc.assert(
    fc.property(fc.array(timer, { minLength: 110, maxLength: 130 }), (starts) => {
      const queue = new TimerQueue();
      for (const { id, atMs } of starts) queue.set(id, atMs);
      const current = starts.filter(({ id }, at) => starts.slice(at + 1).every((later) => later.id !== id));
      for (const due of current.sort((left, right) => left.atMs - right.atMs)) {
        expect(queue.next).toEqual(due);
        queue.delete(due.id);
      }
      expect(queue.next).toBeUndefined();
    }),
  );
});
