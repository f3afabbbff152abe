import Fastify from 'fastify';
import { embed } from 'synod';

const { ID: id = 'n1', PEERS, SYNOD_TOKEN: token, PORT = 3000 } = process.env;
const store = await embed({ id, directory: `data/fastify/${id}`, peers: PEERS && JSON.parse(PEERS), token });
const invoices = await store.client.schedule('invoices', '0 3 * * *', ({ scheduledAt }) => {
  console.log('invoices for', scheduledAt);
});

const app = Fastify();
app.get('/invoices', () => invoices.status());
app.post('/invoices', () => invoices.trigger());
app.addHook('onClose', () => store.close({ timeoutMs: 20_000 }));
process.once('SIGTERM', () => void app.close());
await app.listen({ port: Number(PORT) });
