import { CallRefusedError, createClient } from 'synod/client';
import type { api } from './server.ts';

const client = createClient<typeof api>({ url: 'ws://127.0.0.1:7470' });

for (const amount of [100, 90]) {
  try {
    console.log('accepted', await client.call('bid', amount));
  } catch (error) {
    if (!(error instanceof CallRefusedError)) throw error;
    console.log(error.code, error.message);
  }
}
await client.close();
