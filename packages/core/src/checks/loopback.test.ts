import { expect, it } from 'vitest';
import { isLoopback } from './loopback.js';

it.each(['localhost', '127.0.0.1', '127.255.3.40', '::1', '0:0:0:0:0:0:0:1', '::ffff:127.0.0.1'])(
  '%s is loopback',
  (host) => expect(isLoopback(host)).toBe(true),
);

it.each([
  '',
  '0.0.0.0',
  '::',
  '::11',
  '1::1',
  '127.0.0.256',
  '127.0.0.1.example',
  '::ffff:10.0.0.1',
  '::1]/[',
])('%j is not loopback', (host) => expect(isLoopback(host)).toBe(false));
