import { HttpServer, route } from '@synod/etcd-server/internal/http';
import { expect, it, onTestFinished, vi } from 'vitest';
import { NodeClient } from '../api/node-client.js';
import { streamRecordings } from './recordings.js';

function refusingNode(id: string, status: number, code: string) {
  const client = new NodeClient(`http://${id}`);
  const body = Buffer.from(JSON.stringify({ error: { code, message: '' } }));
  vi.spyOn(client, 'send').mockResolvedValue({ status, headers: {}, body });
  return { id, client };
}

it('asks the client to log in, even if the first node refuses for another reason', async () => {
  const nodes = [refusingNode('n1', 503, 'STATE_DIVERGED'), refusingNode('n2', 401, 'LOGIN_REQUIRED')];
  const server = new HttpServer([
    route('GET', '/v1/recording', 'operator', (request, outgoing) =>
      streamRecordings(nodes, request, outgoing),
    ),
  ]);
  onTestFinished(() => server.close(0));
  const port = await server.listen({ host: '127.0.0.1', port: 0 });
  const response = await fetch(`http://127.0.0.1:${port}/v1/recording`);
  expect(await response.json()).toMatchObject({ error: { code: 'LOGIN_REQUIRED' } });
});
