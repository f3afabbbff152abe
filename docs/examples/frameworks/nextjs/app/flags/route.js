import { openStore } from '../../store.js';

export async function GET() {
  const { client } = await openStore();
  const theme = await client.keys('flags/').get('theme');
  return Response.json({ theme: theme?.value ?? 'light' });
}
