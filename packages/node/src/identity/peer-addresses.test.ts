import type { PeerHello } from '@synod/core';
import { ManualClock } from '@synod/core/memory';
import { expect, it } from 'vitest';
import { AddressBook } from './address-book.js';
import { PeerAddresses } from './peer-addresses.js';

it.each([
  ['known', 'known', 'WRONG_ADDRESS'],
  ['known', undefined, 'WRONG_ADDRESS'],
  [undefined, 'known', 'WRONG_ADDRESS'],
  [undefined, undefined, 'WRONG_ADDRESS'],
  ['proxy', 'proxy', 'WRONG_ADDRESS'],
  ['proxy', 'known', 'WRONG_ADDRESS'],
  ['proxy', undefined, 'WRONG_ADDRESS'],
  ['proxy', 'new', undefined],
  ['known', 'new', undefined],
  [undefined, 'new', undefined],
])(
  'after the options change from %s to %s, the refusal of an unknown address is %s',
  (before, after, code) => {
    let stored = '[]';
    const marks = { getList: () => JSON.parse(stored), set: (_: string, text: string) => (stored = text) };
    const start = (host: string | undefined) => {
      const addresses = host === undefined ? {} : { n2: { peer: `ws://${host}:1` } };
      const options = { id: 'n1', addresses, platform: { clock: new ManualClock() } };
      return new PeerAddresses(marks as never, new AddressBook(options as never, 'raft'));
    };
    start(before).admit({ id: 'n2', address: 'ws://known:1' } as PeerHello);
    expect(start(after).refusal('n2', 'ws://known:1')).toBeUndefined();
    expect(start(after).refusal('n2', 'ws://unknown:1')?.code).toBe(code);
  },
);

it.each<[string, string, string | undefined, string | undefined, string, string[]]>([
  // The configured address, the recorded one at the last connection and now, the stated one, and the latest.
  ['has not moved', 'old', undefined, undefined, 'old', ['old']],
  ['has moved with join', 'old', 'old', 'new', 'old', ['new']],
  ['has moved with join, and connected again', 'old', 'new', 'new', 'new', ['new']],
  ['was moved in peers only', 'new', 'old', 'old', 'new', ['new']],
  ['is behind a proxy', 'proxy', undefined, undefined, 'old', ['proxy']],
])('the latest address of a peer that %s', (_, configured, before, now, stated, latest) => {
  const urlOf = (host: string) => `ws://${host}:1`;
  let stored = '[]';
  const marks = { getList: () => JSON.parse(stored), set: (_: string, text: string) => (stored = text) };
  const start = (recorded: string | undefined) => {
    const initialMembers = { index: 1, members: recorded ? [{ id: 'n2', address: urlOf(recorded) }] : [] };
    const addresses = { n2: { peer: urlOf(configured) } };
    const options = { id: 'n1', addresses, initialMembers, platform: { clock: new ManualClock() } };
    return new PeerAddresses(marks as never, new AddressBook(options as never, 'raft'));
  };
  start(before).admit({ id: 'n2', address: urlOf(stated) } as PeerHello);
  const restarted = start(now);
  expect(['old', 'new', 'proxy'].filter((host) => restarted.isLatest('n2', urlOf(host)))).toEqual(latest);
});
