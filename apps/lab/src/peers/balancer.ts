/** Compares `@synod/balancer` with undici's `BalancedPool` for HTTP, and with `load-balancers` for a pick alone. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { Balancer, PowerOfChoices } from '@synod/balancer';
import { balancedFetch } from '@synod/balancer/fetch';
import { balance } from '@synod/balancer/undici';
import { reservePorts } from '@synod/testing/processes';
import { type Comparison, type Repeat, repeating } from './comparison.js';

interface Dispatcher {
  compose(interceptor: unknown): Dispatcher;
  request(options: object): Promise<{ readonly body: { text(): Promise<string> } }>;
}

/** The time of a request includes that of the servers, which run in this process. */
export const balancer: Comparison = {
  peers: ['undici@7.30.2', 'load-balancers@1.3.52'],
  imports: [
    ['@synod/balancer', 'Balancer, PowerOfChoices'],
    ['@synod/balancer/fetch', 'balancedFetch'],
    ['@synod/balancer/undici', 'balance'],
    ['undici', 'BalancedPool'],
    ['load-balancers', 'P2cBalancer'],
  ],
  async jobs(loadPeer, closed) {
    const urls = [await serve(closed), await serve(closed), await serve(closed)];
    const { Agent, BalancedPool }: Record<'Agent' | 'BalancedPool', new (urls?: string[]) => Dispatcher> =
      loadPeer('undici');
    const request = (dispatcher: Dispatcher) =>
      inTurn(
        async () => (await dispatcher.request({ origin: 'http://service', method: 'GET', path: '/' })).body,
      );
    const get = balancedFetch(urls);
    const ours = new Balancer({ endpoints: urls.map((id) => ({ id })), strategy: new PowerOfChoices() });
    const theirs: { pick(): number } = new (loadPeer('load-balancers').P2cBalancer)(urls.length);
    const pickAndEnd = () => {
      const pick = ours.pick({ nowMs: 0 });
      if (pick.type === 'picked') ours.done(pick, { result: 'success', nowMs: 0 });
    };
    return {
      "undici's request": {
        '@synod/balancer/undici': request(new Agent().compose(balance(urls))),
        BalancedPool: request(new BalancedPool(urls)),
      },
      fetch: {
        '@synod/balancer/fetch': inTurn(() => get('/')),
        'no balancer': inTurn(() => fetch(`${urls[0]}/`)),
      },
      'pick one of three': {
        '@synod/balancer': repeating(pickAndEnd),
        'load-balancers': repeating(() => theirs.pick()),
      },
    };
  },
};

async function serve(closed: AbortSignal): Promise<string> {
  const port = await reservePorts();
  const server = createServer((_, response) => response.end('ok'));
  await once(server.listen({ host: '127.0.0.1', port, signal: closed }), 'listening');
  return `http://127.0.0.1:${port}`;
}

function inTurn(send: () => Promise<{ text(): Promise<string> }>): Repeat {
  return async (count) => {
    for (let sent = 0; sent < count; sent++) await (await send()).text();
  };
}
