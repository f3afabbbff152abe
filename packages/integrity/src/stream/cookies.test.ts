import { expect, it } from 'vitest';
import { Cookies } from './cookies.js';

it('a redeemed cookie stays used when the keys rotate', () => {
  const cookies = new Cookies();
  const id = cookies.issue('client', 1);
  expect(cookies.redeem('client', 1, id)).toBe(true);
  for (let rotations = 0; rotations < 2; rotations++) {
    cookies.rotate();
    expect(cookies.redeem('client', 1, id)).toBe(false);
  }
});

it('a cookie of the previous key is redeemed only once', () => {
  const cookies = new Cookies();
  const id = cookies.issue('client', 1);
  cookies.rotate();
  expect(cookies.redeem('client', 1, id)).toBe(true);
  expect(cookies.redeem('client', 1, id)).toBe(false);
});
