import { embedShared } from 'synod';

const { client, close } = await embedShared({ id: 'n1', directory: 'data', serve: { port: 2379 } });
process.once('SIGINT', () => void close({ timeoutMs: 20_000 }).then(() => process.exit()));
await client.schedule('invoices', '0 3 * * *', ({ scheduledAt }) => console.log('invoices for', scheduledAt));
process.send?.('ready');
