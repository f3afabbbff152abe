import { embed } from 'synod';

const { client, close } = await embed({ id: 'n1', directory: 'data/cron/n1' });
process.once('SIGTERM', () => void close({ timeoutMs: 25_000 }));

await client.schedule('report', '*/2 * * * * *', ({ scheduledAt }) => {
  console.log('report for', scheduledAt);
});
