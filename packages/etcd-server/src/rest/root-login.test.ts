import type { ServerResponse } from 'node:http';
import { logStart, type Membership, type RecoveredState } from '@synod/core';
import { expect, it } from 'vitest';
import { accountChanges } from '../auth/accounts.js';
import type { OpenStore } from '../etcd-server.js';
import type { HttpRequest } from '../http/http-request.js';
import { json } from '../http/routes.js';
import { encodeControl } from '../kv/index.js';
import { RootLogin } from './root-login.js';

const enable = encodeControl({ type: 'setMetadata', entries: [accountChanges.enabled(true)] });
const entries = [{ index: 1, data: Buffer.from('a put') }];

function storeOf(node: unknown, isEnabled: boolean): OpenStore {
  const access: unknown = { accounts: { isEnabled }, freshness: {}, authorize: async () => {} };
  return { node, server: { backend: { access } } } as OpenStore;
}

it.each([
  ['has an intact log without authentication', false, { entries }, false],
  ['has authentication enabled', true, { entries }, true],
  ['has yet to apply `auth enable`', true, { entries: [{ index: 2, data: enable }] }, false],
  [
    'has yet to apply a second `auth enable`',
    true,
    { entries: [1, 3].map((index) => ({ index, data: enable })) },
    false,
  ],
  ['has yet to restore its snapshot', true, { entries: [], snapshot: { index: 2 } }, false],
  ['is configured to do so', true, { entries, catchesUpFirst: true }, false],
  ['has a damaged log', true, { entries, damage: {} }, false],
  ['has an empty log', true, { entries: [] }, false],
  ['was stopped while it joined', true, { entries, members: [{ id: 'n2' }] }, false],
  ['was added, but has not reached its assignment', true, { entries, founders: ['n2'] }, false],
  ['has reached its assignment', false, { entries, founders: ['n2'], assignments: [{ id: 'n1' }] }, false],
  ['has not found its cluster', true, undefined, false],
])('a node that %s catches up first: %s', (_, catchesUp, state, isEnabled) => {
  const login = new RootLogin('n1', { catchesUpFirst: state !== undefined && 'catchesUpFirst' in state });
  const found: unknown = { discarded: logStart, members: [{ id: 'n1' }], ...state };
  if (state)
    login.recovered(
      found as RecoveredState,
      found as Membership,
      'founders' in state ? state.founders : ['n1'],
    );
  const node = { hasCaughtUp: false, appliedIndex: 1 };
  login.follow(storeOf(node, isEnabled));
  expect(login.isStarting).toBe(catchesUp);
  node.hasCaughtUp = true;
  expect(login.isStarting).toBe(false);
});

it('a new node without a leader shows its progress, but not its data', async () => {
  const login = new RootLogin('n1', {});
  const node: unknown = {
    hasCaughtUp: false,
    appliedIndex: 0,
    read: () => Promise.reject(new Error('no leader')),
  };
  login.follow(storeOf(node, false));
  const request = { header: (_) => undefined, waitedMs: 0 } as HttpRequest;
  const ask = (check: 'progress' | 'local') =>
    login.require(check, () => json({}))(request, { destroyed: true } as ServerResponse);
  expect(await ask('progress')).toMatchObject({ status: 200 });
  await expect(ask('local')).rejects.toThrow('no leader');
});
