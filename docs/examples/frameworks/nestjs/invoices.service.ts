import { Injectable } from '@nestjs/common';
import { embed } from 'synod';

const { ID: id = 'n1', PEERS, SYNOD_TOKEN: token } = process.env;

@Injectable()
export class InvoicesService {
  private readonly store = embed({ id, directory: `data/${id}`, peers: PEERS && JSON.parse(PEERS), token });
  onModuleDestroy = async () => (await this.store).close();

  async onApplicationBootstrap() {
    await (await this.store).client.schedule('invoices', '0 3 * * *', (run) => this.send(run.scheduledAt));
  }

  async send(day: Date) {
    console.log('invoices for', day);
  }
}
