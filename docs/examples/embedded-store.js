import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, embed } from 'synod';

const directory = mkdtempSync(join(tmpdir(), 'store-'));

// #region use
const store = await embed({ id: 'n1', directory, serve: { port: 0 } });
await store.client.keys('flags/').put('dark', true);

const lock = await store.client.lock('restock');
const other = connect(String(store.endpoint)); // Usually in another process, with the URLs of all nodes.
console.log((await other.keys('flags/').get('dark'))?.value, await other.tryLock('restock')); // true undefined

await Promise.all([lock.release(), other.close()]);
await store.close();
// #endregion use
rmSync(directory, { recursive: true });
