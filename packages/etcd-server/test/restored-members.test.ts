import { createCluster } from '@synod/node/backup';
import { cleanUp, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterEach, expect, it } from 'vitest';
import { encodeControl } from '../src/kv/commands/control-command.js';
import { KvStateMachine } from '../src/kv/kv-state-machine.js';

afterEach(cleanUp);

it.each([false, true])(
  'a restored store lacks the URLs of the old members (keepsNumbers: %s)',
  async (keepsNumbers) => {
    const machine = new KvStateMachine();
    const entries = [
      ['member/n1/clientURLs', 'http://original:2379'],
      ['other', 'kept'],
    ] as const;
    machine.apply(1, encodeControl({ type: 'setMetadata', entries }));
    const directory = await temporaryDirectory('copy');
    await createCluster({ directory, ids: ['n1'], keepsNumbers }, async () => ({ machine }));
    expect([...machine.metadata]).toEqual([['other', 'kept']]);
  },
);
