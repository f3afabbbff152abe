import { Random } from '@synod/core';
import { expect, test } from 'vitest';
import { fuzzSteps } from './fuzzer.js';
import { kinds } from './requests.js';

test('a node serves every kind of expensive request, and refuses the malformed ones', async () => {
  const random = new Random(1);
  const statuses = new Map<string, string>();
  for await (const { kind, status } of fuzzSteps({ keys: 4200, leases: 5000, rounds: 1, random }))
    statuses.set(kind, status);
  expect([...statuses.keys()]).toEqual(expect.arrayContaining([...Object.keys(kinds), 'expire leases']));
  expect([...statuses].filter(([, status]) => !['0', '200', 'open', 'done'].includes(status))).toEqual([
    ['repeated bytes', expect.stringMatching(/^(3|13|400)$/)],
  ]);
}, 60_000);
