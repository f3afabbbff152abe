import { HttpServer } from '@synod/etcd-server/internal/http';
import { EventFeed } from '@synod/telemetry/internal';
import { expect, it, onTestFinished, vi } from 'vitest';
import { faultRoutes } from './fault-routes.js';

it.each([
  ['127.0.0.1', {}, {}, 200],
  ['127.0.0.1', {}, { origin: 'http://evil.example' }, 403],
  ['0.0.0.0', {}, {}, 403],
  ['0.0.0.0', { tokens: ['secret'] }, {}, 401],
  ['0.0.0.0', { tokens: ['secret'] }, { authorization: 'Bearer secret' }, 200],
])('a gateway on %s with %j answers the headers %j with %i', async (host, security, headers, status) => {
  const faults = { kill: async () => {}, restart: async () => {}, active: () => [], apply: () => {} };
  const workers = { document: vi.fn(), balance: vi.fn() };
  const server = new HttpServer(
    faultRoutes({ host, security, faults, workers, events: new EventFeed(0) }, () => {}),
    {},
    security,
  );
  onTestFinished(() => server.close());
  const url = `http://127.0.0.1:${await server.listen({ host: '127.0.0.1', port: 0 })}/v1/faults`;
  const responses = [
    await fetch(url, { method: 'POST', headers, body: '{"type":"pause","nodes":["n1"]}' }),
    await fetch(url, { method: 'DELETE', headers }),
    await fetch(`${url}/n1/kill`, { method: 'POST', headers }),
    await fetch(new URL('/v1/workers', url), { method: 'POST', headers, body: '{"weights":{"w1":2}}' }),
  ];
  expect(responses.map((response) => response.status)).toEqual([status, status, status, status]);
  expect(workers.balance.mock.calls).toEqual(status === 200 ? [[{ weights: { w1: 2 } }]] : []);
});
