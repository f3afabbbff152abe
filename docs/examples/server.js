import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { embed } from 'synod';

const text = { type: /** @type {const} */ ('string') };
const options = { peers: text, port: text, join: text, replaces: text };
const { values, positionals } = parseArgs({ options, allowPositionals: true });
const [id = 'n1'] = positionals;
const peers = values.peers?.split(',').map((peer) => peer.split(':'));

const store = await embed({
  id,
  directory: `data/members/${id}`,
  ...(peers && { peers: Object.fromEntries(peers.map(([id, port]) => [id, `ws://127.0.0.1:${port}`])) }),
  ...(values.port && { address: `ws://127.0.0.1:${values.port}` }),
  ...(values.join && { join: `ws://127.0.0.1:${values.join}` }),
});
for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, () => void store.close({ timeoutMs: 25_000 }).finally(() => process.exit()));

await store.client.schedule('tick', '* * * * * *', ({ scheduledAt, token }) => {
  console.log(`${id} runs the job for ${scheduledAt.toISOString()} with token ${token}`);
});
if (values.replaces) await store.members.replace(values.replaces, id);

// Prints the members, and the state of this server's list, whenever they change.
for (let shown = ''; ; await setTimeout(500)) {
  const members = await store.members.list().catch(() => []);
  const names = members.map(({ id, role, address }) => `${id} ${role} at ${address}`);
  const wanted = (await store.status()).wantedVoters;
  const line = `${names.sort().join(', ')}; peers: ${wanted?.reason ?? wanted?.state ?? 'none'}`;
  if (members.length > 0 && line !== shown) console.log(line.replaceAll('ws://127.0.0.1:', ''));
  shown = line;
}
