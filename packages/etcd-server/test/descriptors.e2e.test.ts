/** An embedded store shares its file descriptors with an application. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { fileURLToPath } from 'node:url';
import {
  cleanUp,
  needs,
  reservePorts,
  Subprocess,
  temporaryDirectory,
} from '@synod/testing/internal/processes';
import { afterAll, expect, test } from 'vitest';

const sockets = new Set<Socket>();

afterAll(async () => {
  for (const socket of sockets) socket.destroy();
  await cleanUp();
});

/** Opens a connection with a watch, and resolves when the store has confirmed or refused it. */
async function watch(port: number): Promise<void> {
  const body = JSON.stringify({ createRequest: { key: btoa('key') } });
  const socket = connect(port, '127.0.0.1').on('close', () => sockets.delete(socket));
  sockets.add(socket.on('error', () => {}));
  socket.write(`POST /v3/watch HTTP/1.1\r\nhost: localhost\r\ncontent-length: ${body.length}\r\n\r\n${body}`);
  await Promise.race([once(socket, 'data'), once(socket, 'close')]).catch(() => {});
  socket.resume();
}

test(...needs('POSIX', 'clients leave descriptors for the log, whatever the application opens'), async () => {
  const port = await reservePorts();
  const options = { id: 'n1', directory: await temporaryDirectory('descriptors'), serve: { port } };
  const program = fileURLToPath(new URL('support/opening-files.mjs', import.meta.url));
  const command = [process.execPath, program, JSON.stringify(options)];
  const application = new Subprocess(command, { descriptorsMax: 256 });
  await application.printed('ready');
  for (let count = 0; count < 200; count++) await watch(port);
  const accepted = sockets.size;
  application.signal('SIGUSR2');
  const [, free] = await application.printed(/took (\d+)/);
  expect(Number(free)).toBeGreaterThanOrEqual(24);
  // The next segment needs a descriptor, which only closing a client can free.
  await application.printed('stored');
  expect(sockets.size).toBeLessThan(accepted);
});
