import { embed } from 'synod';

const { client } = await embed({ id: 'n1', directory: 'data/n1' });
await client.schedule('report', '*/2 * * * * *', ({ scheduledAt }) => console.log('report for', scheduledAt));
