import { Injectable } from '@nestjs/common';
import { type EmbeddedStore, embed, type Schedule } from 'synod';

const { ID: id = 'n1', PEERS, SYNOD_TOKEN: token } = process.env;

@Injectable()
export class InvoicesService {
  private store?: EmbeddedStore;
  schedule?: Schedule;

  async onApplicationBootstrap() {
    this.store = await embed({ id, directory: `data/nest/${id}`, peers: PEERS && JSON.parse(PEERS), token });
    this.schedule = await this.store.client.schedule('invoices', '0 3 * * *', (run) =>
      this.send(run.scheduledAt),
    );
  }

  async onModuleDestroy() {
    await this.schedule?.close({ timeoutMs: 20_000 });
  }

  async onApplicationShutdown() {
    await this.store?.close({ timeoutMs: 1000 });
  }

  async send(day: Date) {
    console.log('invoices for', day);
  }
}
