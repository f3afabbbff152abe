/** The quota that follows from the memory limit of the process. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { fitQuota } from '../src/settings.js';

const mebibyte = 2 ** 20;

it.each([
  [512, 64],
  [1024, 256],
])('a limit of %i MiB gives a quota of %i MiB, and a warning for more than twice that', (limit, quota) => {
  const spy = vi.spyOn(process, 'constrainedMemory').mockReturnValue(limit * mebibyte);
  onTestFinished(() => spy.mockRestore());
  const warn = vi.fn();
  expect(fitQuota(0, warn)).toBe(quota * mebibyte);
  fitQuota(2 * quota * mebibyte, warn);
  expect(warn).not.toHaveBeenCalled();
  fitQuota(2 * quota * mebibyte + 1, warn);
  expect(warn).toHaveBeenCalledOnce();
});
