import { expect, it } from 'vitest';
import { epochsDiffer } from './epoch.js';

it.each([
  { digits: '01234567', differs: false },
  { digits: '01234568', differs: true },
])('the first digits $digits are compared with a whole epoch', ({ digits, differs }) => {
  const whole = '0123456789abcdef';
  expect([epochsDiffer(digits, whole), epochsDiffer(whole, digits)]).toEqual([differs, differs]);
});
