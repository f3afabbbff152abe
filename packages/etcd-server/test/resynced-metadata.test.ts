/** The snapshot that repairs a diverged node can have other metadata at the same version. */
import { MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { memoryPlatform } from '@synod/node';
import { parseSettings } from '@synod/node/internal';
import { cleanUp, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { accountChanges, type MetadataChange } from '../src/auth/accounts.js';
import { StoreHost } from '../src/host/store-host.js';
import { encodeControl } from '../src/kv/commands/control-command.js';
import { KvStateMachine } from '../src/kv/kv-state-machine.js';
import { StoreObserver } from '../src/observing/store-observer.js';

afterAll(cleanUp);

async function open() {
  const observer = new StoreObserver({ id: 'n1', cluster: 'test', program: 'node' });
  const host = new StoreHost({ id: 'n1', settings: parseSettings({}, 'store'), observer });
  onTestFinished(() => host.close());
  const platform = memoryPlatform('n1', new MemoryNetwork(), new MemoryNodeStorage('0'.repeat(32)));
  // The observer saves the names of the members there.
  const directory = await temporaryDirectory('resync');
  const { machine, server } = await host.open({ platform: { ...platform, directory } });
  return { machine, observer, access: server.backend.access };
}

/** Restores a snapshot whose metadata has one entry and the version 1. */
function restoreWith(machine: KvStateMachine, entry: MetadataChange): void {
  const source = new KvStateMachine();
  source.apply(1, encodeControl({ type: 'setMetadata', entries: [entry] }));
  const restore = machine.restore();
  for (const piece of source.snapshot()) restore.write(piece);
  restore.finish();
}

it('a node uses the users of a restored snapshot', async () => {
  const { machine, access } = await open();
  for (const roles of [['root'], ['reader']]) {
    restoreWith(machine, accountChanges.user('guest', { password: '', roles }));
    expect(access.accounts.rightsOf('guest')?.roles).toEqual(roles);
  }
});

it('a node uses the member names of a restored snapshot', async () => {
  const { machine, observer } = await open();
  for (const name of ['wrong', 'right']) {
    restoreWith(machine, ['member/n1/name', name]);
    expect(observer.names().toString()).toBe(`${name}=n1`);
  }
});
