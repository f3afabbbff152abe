/** Runs the guide's programs that copy files over UDP, as separate processes with a faulty relay between them. */
import { randomBytes, randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { cleanUp, reservePorts, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterEach, expect, it, onTestFinished } from 'vitest';

const content = randomBytes(process.env.SYNOD_LONG === undefined ? 10e6 : 100e6);

afterEach(cleanUp);

function start(name: string, ...values: readonly (string | number)[]): Subprocess {
  const file = fileURLToPath(new URL(`../examples/${name}`, import.meta.url));
  return new Subprocess([process.execPath, file, ...values.map(String)]);
}

/** Starts a transfer. `passes` sees each datagram, may change it, and decides whether it arrives. */
async function transfer(passes: (datagram: Buffer) => boolean) {
  const directory = await temporaryDirectory('udp');
  const original = join(directory, 'original');
  const copy = join(directory, 'copy');
  await writeFile(original, content);
  const port = await reservePorts();
  const relay = createSocket('udp4').bind(0, '127.0.0.1');
  onTestFinished(() => void relay.close());
  await once(relay, 'listening');
  let senderPort = 0;
  relay.on('message', (datagram, source) => {
    if (source.port !== port) senderPort = source.port;
    if (passes(datagram)) relay.send(datagram, source.port === port ? senderPort : port);
  });
  const receiver = start('receive-file.js', copy, port);
  const sender = start('send-file.js', original, '127.0.0.1', relay.address().port);
  return { sender, receiver, copy };
}

it('a file arrives intact with 5 % loss and 1 % corruption, and both programs end', async () => {
  const { sender, receiver, copy } = await transfer((datagram) => {
    const place = randomInt(datagram.length);
    if (randomInt(100) < 1) datagram[place] = datagram.readUInt8(place) ^ 1;
    return randomInt(100) >= 5;
  });
  await Promise.all([sender.result(), receiver.result()]);
  expect(content.equals(await readFile(copy))).toBe(true);
}, 300_000);

it('the server stores the files of several senders', async () => {
  const directory = await temporaryDirectory('udp');
  const uploads = join(directory, 'uploads');
  const port = await reservePorts();
  const names = ['a', 'b', 'c'];
  for (const name of names) await writeFile(join(directory, name), name);
  start('receive-files.js', uploads, '127.0.0.1', port);
  await Promise.all(
    names.map((name) => start('send-file.js', join(directory, name), '127.0.0.1', port).result()),
  );
  const stored = async () => (await readdir(uploads)).filter((name) => !name.endsWith('.part'));
  await expect.poll(stored, { timeout: 30_000 }).toHaveLength(names.length);
  const files = await Promise.all((await stored()).map((name) => readFile(join(uploads, name), 'utf8')));
  expect(files.sort()).toEqual(names);
});

it('the sender fails when the receiver is killed and started again', async () => {
  let blocks = 0;
  const { sender, receiver } = await transfer(({ length }) => length < 1000 || ++blocks < 100);
  await expect.poll(() => blocks, { timeout: 30_000 }).toBeGreaterThan(100);
  await receiver.stop();
  receiver.start();
  await expect(sender.result()).rejects.toThrow('PEER_CLOSED');
});
