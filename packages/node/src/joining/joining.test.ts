import type { Clock } from '@synod/core';
import { expect, it, vi } from 'vitest';
import { ClosedError } from '../contracts/errors.js';
import type { MemberList } from '../contracts/member-request.js';
import type { Platform } from '../contracts/platform.js';
import type { AddressBook } from '../identity/address-book.js';
import { checkEmptyNode, joinCluster } from './joining.js';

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

it.each([
  ['empty', undefined, '0-aaaaaaaaaaaaaaaa'],
  ['with data', '1-01234567', '1-01234567aaaaaaaa'],
])(
  'refuses the first founder of a cluster that starts %s only for the epoch of another disk',
  (_, prefix, epoch) => {
    const founders = ['n1', 'n2'];
    const members = founders.map((id) => ({ id, role: 'voter' as const }));
    const cluster: MemberList = { cluster: '', engine: 'raft', founders, epoch, index: 0, members };
    const check = (incarnation: string) => checkEmptyNode({ id: 'n1', incarnation, epoch: prefix }, cluster);
    expect(() => check('a'.repeat(32))).not.toThrow();
    expect(() => check('b'.repeat(32))).toThrow('another disk');
  },
);

it.each([
  ['the sole voter', 'n3'],
  ['a founder that no longer votes', 'n2'],
])('refuses an empty node that is %s', (_, id) => {
  const members = [{ id: 'n3', role: 'voter' as const }];
  const cluster: MemberList = { cluster: '', engine: 'raft', founders: ['n1', 'n2'], index: 9, members };
  expect(() => checkEmptyNode({ id, incarnation: 'a'.repeat(32) }, cluster)).toThrow('another disk');
});
