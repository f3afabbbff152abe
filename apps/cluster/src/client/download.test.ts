import type { ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { type HttpHandler, HttpServer } from '../http/http-server.js';
import { bodyOf, openDownload } from './download.js';
import { NodeClient } from './node-client.js';

it.each(['stalls', 'is reset'])('a download that %s fails without an uncaught exception', async (fault) => {
  let response: ServerResponse | undefined;
  const handler: HttpHandler = (_, outgoing) => {
    response = outgoing;
    outgoing.write('first');
    return 'streamed';
  };
  const server = new HttpServer([{ method: 'GET', path: '/', handler }]);
  onTestFinished(() => server.close(0));
  const client = new NodeClient(`http://127.0.0.1:${await server.listen('127.0.0.1', 0)}`);
  const incoming = await openDownload(client, '/', 10_000);
  if (fault === 'is reset') response?.socket?.resetAndDestroy();
  await expect(buffer(bodyOf(incoming, 50))).rejects.toThrow(/no data received|aborted/);
});
