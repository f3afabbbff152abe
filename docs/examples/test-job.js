import assert from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import { simulateApplication } from 'synod/testing';

/** Stands in for a database. It outlives the processes. */
class FakeDatabase {
  invoices = [];
  #highestToken = 0;

  async nextNumber(token) {
    this.#highestToken = Math.max(this.#highestToken, token);
    return this.invoices.length + 1;
  }

  async insert(number, token) {
    if (token < this.#highestToken) throw new Error('a later leader has begun');
    this.invoices.push(number);
  }
}

/** The job under test: numbers invoices without gaps or duplicates. */
async function writeInvoices(database, { signal, token }) {
  while (!signal.aborted) {
    const number = await database.nextNumber(token);
    await sleep(200); // Renders the invoice.
    await database.insert(number, token);
  }
}

const { runs } = await simulateApplication(
  (client, { shared }) => client.lead('invoices', (lock) => writeInvoices(shared, lock), { ttlMs: 3000 }),
  {
    shared: () => new FakeDatabase(),
    check: ({ invoices }) => assert.equal(new Set(invoices).size, invoices.length, 'a number was used twice'),
    ttlMs: 3000,
    seeds: [1, 3],
  },
);
console.log(`${runs} runs: no number was used twice`);
