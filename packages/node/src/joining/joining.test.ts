import type { Clock } from '@synod/core';
import { expect, it, vi } from 'vitest';
import { ClosedError } from '../contracts/errors.js';
import type { Platform } from '../contracts/platform.js';
import type { AddressBook } from '../identity/address-book.js';
import { joinCluster } from './joining.js';

it('asks again when the member was closing', async () => {
  const members = { founders: ['n1'] };
  const askToJoin = vi.fn().mockRejectedValueOnce(new ClosedError('node n1')).mockResolvedValue(members);
  const clock: Clock = {
    now: () => 0,
    after: (_, callback) => {
      queueMicrotask(callback);
      return () => undefined;
    },
  };
  const parts = { clock, network: { askToJoin }, storage: { incarnations: { own: 'a' } }, transport: {} };
  const platform = parts as unknown as Platform;
  const addresses = { own: {}, receive: () => undefined } as unknown as AddressBook;
  expect(await joinCluster({ id: 'n2', join: 'ws://n1:7000', platform }, 'raft', addresses)).toBe(members);
});
