import { expect, it } from 'vitest';
import { z } from 'zod';
import { createClient } from '../../src/client.js';
import { CallRefusedError, machine } from '../../src/index.js';
import { expose } from '../../src/server.js';
import { openCluster } from '../../src/testing.js';

const counter = machine({
  initial: { total: 0 },
  commands: {
    add(state, amount: number) {
      if (amount < 0) throw new CallRefusedError({ code: 'NEGATIVE', message: 'too low', data: { amount } });
      state.total += amount;
      return state.total;
    },
  },
});

it('a client gets the result or the refusal of a handler', async () => {
  await using cluster = await openCluster(counter);
  await using api = expose(cluster.node('n1'), { listen: 0, authenticate: () => ({ id: 'ada' }) }).command(
    'add',
    {
      input: z.int(),
      args: (amount) => amount,
    },
  );
  await api.start();
  await using client = createClient<typeof api>({ url: `ws://127.0.0.1:${api.server.address?.port}/` });
  expect(await Promise.all([client.call('add', 2), client.call('add', 3)])).toEqual([2, 5]);
  await expect(client.call('add', -1)).rejects.toMatchObject({ code: 'NEGATIVE', data: { amount: -1 } });
});
