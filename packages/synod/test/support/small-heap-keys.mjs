// Makes calls with new idempotency keys until one fails, and prints the outcomes as JSON. Argument: the data directory.
import { machine, open } from 'synod';

const till = machine({
  initial: { count: 0 },
  commands: {
    pay: (state) => ({ id: ++state.count, items: Array.from({ length: 20 }, () => ({ tags: ['a'] })) }),
  },
});
const node = await open({ machine: till, id: 'n1', directory: process.argv[2] });
const pay = (key) => node.commands.pay(undefined, { key, timeoutMs: 60_000 });
let refusal;
for (let count = 0; refusal === undefined;) {
  const results = await Promise.allSettled(Array.from({ length: 200 }, () => pay(`key ${count++}`)));
  refusal = results.find(({ status }) => status === 'rejected')?.reason.code;
}
console.log(JSON.stringify({ refusal, first: (await pay('key 0')).id, withoutKey: (await pay()).id > 1000 }));
await node.close();
