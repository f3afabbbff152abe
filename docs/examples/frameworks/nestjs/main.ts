import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { InvoicesService } from './invoices.service.js';

@Module({ providers: [InvoicesService] })
class AppModule {}

const app = await NestFactory.createApplicationContext(AppModule);
app.enableShutdownHooks();
