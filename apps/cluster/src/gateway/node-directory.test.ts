import { expect, it, onTestFinished, vi } from 'vitest';
import { NodeClient } from '../api/node-client.js';
import { NodeBalancer } from './node-balancer.js';
import { NodeDirectory } from './node-directory.js';

it('a node that hangs is unhealthy before its poll times out', async () => {
  vi.useFakeTimers();
  const status = { id: 'n1', state: 'running', engine: { id: 'n1', role: 'leader', term: 1 } };
  const response = { status: 200, headers: {}, body: Buffer.from(JSON.stringify(status)) };
  const send = vi.spyOn(NodeClient.prototype, 'send').mockResolvedValue(response);
  const directory = new NodeDirectory({
    nodes: [{ id: 'n1', url: 'http://127.0.0.1:1' }],
    balancer: new NodeBalancer('round-robin', () => {}),
    publish: () => {},
  });
  onTestFinished(() => {
    directory.close();
    vi.useRealTimers();
  });
  // Some responses first, so that the failure detector learns how often the node responds.
  await vi.advanceTimersByTimeAsync(1_500);
  expect(directory.node('n1')?.healthy).toBe(true);
  send.mockReturnValue(new Promise(() => {}));
  await vi.advanceTimersByTimeAsync(999);
  expect(send).toHaveBeenLastCalledWith(expect.objectContaining({ timeoutMs: 1_000 }));
  expect(directory.node('n1')).toMatchObject({
    healthy: false,
    reason: expect.stringMatching(/no heartbeat for \d+ ms/),
  });
});
