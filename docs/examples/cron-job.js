import { embed } from 'synod';

const { client, failed, close } = await embed({ id: 'n1', directory: 'data/cron/n1' });
failed.catch(() => setImmediate(() => process.exit(1))); // so that a supervisor restarts the process
process.once('SIGTERM', () => void close({ timeoutMs: 25_000 }));
await client.schedule('report', '*/2 * * * * *', ({ scheduledAt }) => console.log('report for', scheduledAt));
