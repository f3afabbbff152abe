import { Controller, Module, Post } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { InvoicesService } from './invoices.service.js';

@Controller('invoices')
class InvoicesController {
  private readonly invoices: InvoicesService;

  constructor(invoices: InvoicesService) {
    this.invoices = invoices;
  }

  @Post()
  async sendNow() {
    await this.invoices.schedule?.trigger();
  }
}

@Module({ controllers: [InvoicesController], providers: [InvoicesService] })
class AppModule {}

const app = await NestFactory.create(AppModule);
app.enableShutdownHooks();
await app.listen(process.env.PORT ?? 3000, '127.0.0.1');
