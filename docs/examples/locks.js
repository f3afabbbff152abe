// #region open
import { setTimeout } from 'node:timers/promises';
import { embed } from 'synod';

const store = await embed({ id: 'n1', directory: 'data/locks' });
const { client } = store;
// #endregion open

// #region with-lock
await client.withLock('restock', async () => {
  console.log('a second attempt gets', await client.tryLock('restock'));
});
// #endregion with-lock

// #region lock
const lock = await client.lock('restock', { timeoutMs: 30_000 });
await lock.release();
// #endregion lock

// #region guard
const stock = client.keys('stock/');
const next = await client.lock('restock');
await stock.put('pears', 9, { when: [next.guard] });
await stock.put('pears', 0, { when: [lock.guard] }).catch(({ code }) => console.log('the old holder:', code));
// #endregion guard

// #region token
let highestToken = 0; // in the other system
function print(text, token) {
  if (token < highestToken) return `${text}: refused`;
  highestToken = token;
  return `${text}: printed`;
}
console.log(print('new holder', next.token));
console.log(print('old holder', lock.token));
// #endregion token

// #region signal
const work = setTimeout(60_000, 'done', { signal: next.signal }).catch(() => next.signal.reason.code);
const queue = client.keys('restock/', 'text');
for await (const { key } of queue.list()) await queue.delete(key); // breaks the lock
console.log('the work ends with', await work);
await next.release();
// #endregion signal

// #region semaphore
const first = await client.lock('exports', { limit: 2 });
const second = await client.lock('exports', { limit: 2 });
console.log('a third export gets', await client.tryLock('exports', { limit: 2 }));
await Promise.all([first.release(), second.release()]);

await store.close();
// #endregion semaphore
