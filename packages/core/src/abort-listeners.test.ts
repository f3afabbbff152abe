import { getEventListeners } from 'node:events';
import { expect, it } from 'vitest';
import { onAbort } from './abort-listeners.js';

it('operations share one listener of a signal, which goes with the last of them', () => {
  const controller = new AbortController();
  const aborted: number[] = [];
  onAbort(controller.signal, () => aborted.push(0))();
  const stops = [1, 2, 3].map((number) => onAbort(controller.signal, () => aborted.push(number)));
  expect(getEventListeners(controller.signal, 'abort')).toHaveLength(1);
  stops[1]?.();
  controller.abort();
  expect(aborted).toEqual([1, 3]);
  for (const stop of stops) stop();
  expect(getEventListeners(controller.signal, 'abort')).toEqual([]);
});
