import { finishSteps, nextStep } from '@synod/core/toolkit';
import { expect, it } from 'vitest';
import { encodeGrantLease, encodePut, encodeRevokeLease, KvStateMachine, keyText } from '../kv/index.js';
import { keysOfLease } from './lease-service.js';

it('lists the many keys of a lease as they were at the first step', () => {
  const machine = new KvStateMachine();
  for (const id of [1n, 2n]) machine.apply(Number(id), encodeGrantLease({ id, ttlSeconds: 9 }));
  for (let at = 3; at < 2000; at++)
    machine.apply(at, encodePut({ key: `k${at}`, value: '', lease: BigInt(at % 3) }));
  const expected = machine.leaseKeys(1n).map(keyText);
  const steps = keysOfLease(machine, 1n, 10);
  expect(nextStep(steps).done).toBe(false);
  machine.apply(2000, encodeRevokeLease(1n));
  expect(finishSteps(steps)?.map(keyText)).toEqual(expected);
});
