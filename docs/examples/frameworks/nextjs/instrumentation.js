export async function register() {
  if (process.env.NEXT_RUNTIME === 'nodejs') {
    const { openStore } = await import('./store.js');
    const { client } = await openStore();
    await client.schedule('invoices', '0 3 * * *', (run) => console.log('invoices for', run.scheduledAt));
  }
}
