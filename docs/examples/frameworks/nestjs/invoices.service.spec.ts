import { expect, it, jest } from '@jest/globals';
import { Test } from '@nestjs/testing';
import { InvoicesService } from './invoices.service.js';

it('sends the invoices of a day', async () => {
  const module = await Test.createTestingModule({ providers: [InvoicesService] }).compile();
  const log = jest.spyOn(console, 'log').mockImplementation(() => {});
  const day = new Date('2027-01-15');
  await module.get(InvoicesService).send(day);
  expect(log).toHaveBeenCalledWith('invoices for', day);
  await module.close();
});
