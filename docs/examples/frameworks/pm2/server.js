import { embedShared } from 'synod';

const { client, close } = await embedShared({ id: 'n1', directory: 'data/pm2' });
for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, () => void close({ timeoutMs: 20_000 }).then(() => process.exit()));
await client.schedule('invoices', '0 3 * * *', ({ scheduledAt }) => console.log('invoices for', scheduledAt));
process.send?.('ready');
