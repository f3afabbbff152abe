export async function register() {
  if (process.env.NEXT_RUNTIME === 'nodejs') {
    const { openStore } = await import('./store.js');
    const { client, failed } = await openStore();
    failed.catch(() => process.exit(1)); // Next.js would keep running without the node
    await client.schedule('invoices', '0 3 * * *', (run) => console.log('invoices for', run.scheduledAt));
  }
}
