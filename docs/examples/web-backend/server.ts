import { CallRefusedError, machine, open } from 'synod';
import { expose } from 'synod/server';
import { z } from 'zod';

const auction = machine({
  initial: { top: { amount: 0, user: '' } },
  commands: {
    bid(state, bid: { amount: number; user: string }) {
      const least = state.top.amount + 1;
      if (bid.amount < least)
        throw new CallRefusedError({ code: 'TOO_LOW', message: `bid at least ${least}`, data: { least } });
      state.top = bid;
      return bid.amount;
    },
  },
});

const node = await open({ machine: auction, id: 'n1', directory: 'data/web-backend' });

export const api = expose(node, {
  listen: 7470,
  origins: ['http://localhost:5173'],
  authenticate: ({ guestId }) => ({ id: guestId }),
}).command('bid', {
  input: z.int().positive(),
  args: (amount, user) => ({ amount, user: user.id }),
});
await api.start();
console.log('listening');

async function stop() {
  await api.close();
  await node.close();
}
process.once('SIGINT', () => void stop());
process.once('SIGTERM', () => void stop());
