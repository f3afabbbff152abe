import { embed, machine, open } from 'synod';

// The store: your process computes the new value, and tries again if another process wrote first.
const store = await embed({ id: 'n1', directory: 'data/store' });
const { value } = await store.client.keys('tickets/').update('sold', (sold = 0) => sold + 1);
console.log('the store has sold', value);
await store.close();

// A machine: the leader runs your function, one call at a time, so calls never conflict.
const tickets = machine({ initial: { sold: 0 }, commands: { buy: (state) => ++state.sold } });
const node = await open({ machine: tickets, id: 'n1', directory: 'data/machine' });
console.log('the machine has sold', await node.commands.buy());
await node.close();
