/** The client's suite on an embedded store of three members, and the secret that protects such a store. */
import * as path from 'node:path';
import { type EmbedOptions, embed } from '@synod/etcd-server';
import { reservePorts, temporaryDirectory } from '@synod/testing/internal/processes';
import { expect, onTestFinished, test } from 'vitest';
import { startEmbedded } from './embedded-target.js';
import { describeClient } from './suite.js';

describeClient(() => startEmbedded(3));

test('only nodes with the shared secret become members, also after a restart', async () => {
  const root = await temporaryDirectory('embedded');
  const port = await reservePorts(4);
  const urlOf = (at: number) => `ws://127.0.0.1:${port + at}`;
  const peers = { n1: urlOf(0), n2: urlOf(1), n3: urlOf(2) };
  const open = async (id: string, options: Partial<EmbedOptions>) => {
    const client = { timeoutMs: 60_000 };
    const store = await embed({ id, directory: path.join(root, id), client, ...options });
    onTestFinished(() => store.close({ timeoutMs: 0 }));
    return store;
  };
  for (const life of ['first', 'second']) {
    const options = { peers, token: 'the-secret-of-the-three-machines', electionTimeoutMs: 1000 };
    const stores = await Promise.all(Object.keys(peers).map((id) => open(id, options)));
    for (const { client } of stores) await client.keys('').revision();
    for (const [name, token] of Object.entries({
      none: undefined,
      wrong: 'another-secret-that-is-long-enough',
    }))
      await expect(
        open(`${life}-${name}`, { address: urlOf(3), join: peers.n1, token }),
      ).rejects.toMatchObject({
        code: 'UNAUTHENTICATED',
      });
    // The id and the directory of a member do not replace the secret.
    await stores.pop()?.close({ timeoutMs: 0 });
    const intruder = await open('n3', { ...options, token: undefined });
    await expect(intruder.client.keys('').get('a', { timeoutMs: 3000 })).rejects.toMatchObject({
      code: 'TIMED_OUT',
    });
    await Promise.all([intruder, ...stores].map((store) => store.close({ timeoutMs: 0 })));
  }
});
