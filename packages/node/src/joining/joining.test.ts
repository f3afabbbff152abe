import type { Clock } from '@synod/core';
import { expect, it, vi } from 'vitest';
import { ClosedError } from '../contracts/errors.js';
import type { MemberList } from '../contracts/member-request.js';
import type { Platform } from '../contracts/platform.js';
import type { AddressBook } from '../identity/address-book.js';
import { checkEmptyNode, joinCluster, refused } from './joining.js';

const answer = { founders: ['n1'] };

/** Lets n2 join, with `askToJoin` as its network and without delays. */
function joinWith(askToJoin: unknown, incarnations: object): Promise<MemberList> {
  const clock: Clock = {
    now: () => 0,
    after: (_, callback) => {
      queueMicrotask(callback);
      return () => undefined;
    },
  };
  const parts = { clock, network: { askToJoin }, storage: { incarnations }, transport: {} };
  const platform = parts as unknown as Platform;
  const addresses = { own: {}, receive: () => undefined } as unknown as AddressBook;
  return joinCluster({ id: 'n2', join: 'ws://n1:7000', platform }, 'raft', addresses);
}

it('asks again when the member was closing', async () => {
  const askToJoin = vi.fn().mockRejectedValueOnce(new ClosedError('node n1')).mockResolvedValue(answer);
  expect(await joinWith(askToJoin, { own: 'a' })).toBe(answer);
});

it.each([
  ['that can be repeated', new ClosedError('node n1')],
  ['for an empty node', refused('INCARNATION_LOST', 'n2 was a voter of the cluster with another disk')],
])('asks again with its identity if it was admitted before a refusal %s', async (_, error) => {
  const incarnations: { own: string; identity?: object } = { own: 'a' };
  const askToJoin = async (_address: string, request: { founders?: unknown }) => {
    if (request.founders !== undefined) return answer;
    if (incarnations.identity !== undefined) throw refused('INCARNATION_LOST', 'the request is outdated');
    incarnations.identity = { founders: ['n1'] };
    throw error;
  };
  expect(await joinWith(askToJoin, incarnations)).toBe(answer);
});

it.each([
  ['empty', undefined],
  ['admitted', { founders: ['n1'] }],
])('does not ask again if it is refused while it stays %s', async (_, identity) => {
  const askToJoin = vi.fn().mockRejectedValue(refused('INCARNATION_LOST', 'n2 has had another disk'));
  await expect(joinWith(askToJoin, { own: 'a', identity })).rejects.toMatchObject({
    code: 'INCARNATION_LOST',
  });
  expect(askToJoin).toHaveBeenCalledOnce();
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
