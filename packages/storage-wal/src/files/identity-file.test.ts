import { describe, expect, it } from 'vitest';
import { decodeIdentity, encodeIdentity } from './identity-file.js';
import { sealHeader } from './sealed-header.js';

const own = '0123456789abcdef0123456789abcdef';

describe('the identity file', () => {
  it('contains the node that owns the storage, with and without a cluster id', () => {
    const peers = new Map([['n2', own]]);
    for (const cluster of [{}, { cluster: 'orders' }, { epoch: '1-0123456789abcdef' }]) {
      const identity = { own, admitted: true, peers, node: { id: 'n1', founders: ['n1', 'n2'], ...cluster } };
      expect(decodeIdentity(encodeIdentity(identity))).toEqual(identity);
    }
  });

  it.each([2, 4])('is rejected in version %i', (version) => {
    const file = sealHeader({ kind: 'synod-identity', version }, () => {});
    expect(() => decodeIdentity(file)).toThrow(expect.objectContaining({ code: 'STORAGE_VERSION' }));
  });
});
