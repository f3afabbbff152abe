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
  return new Subprocess([process.execPath, pathOf(name), ...values.map(String)]);
}

function pathOf(example: string): string {
  return fileURLToPath(new URL(`../examples/${example}`, import.meta.url));
}

/** Returns the contents of the complete files in a directory. */
async function storedIn(directory: string): Promise<string[]> {
  const names = (await readdir(directory)).filter((name) => !name.endsWith('.part'));
  const files = await Promise.all(names.map((name) => readFile(join(directory, name), 'utf8')));
  return files.sort();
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
    names.map((name) => start('upload-file.js', join(directory, name), '127.0.0.1', port).result()),
  );
  expect(await storedIn(uploads)).toEqual(names);
});

it.each([
  ['is killed before its rename', 'process.kill(process.pid, 9)', []],
  ['is killed after its rename', 'await rename(...names); process.kill(process.pid, 9)', ['data']],
  ['cannot rename', "throw new Error('the disk has failed')", []],
])('a sender fails if the server %s, and succeeds when it is run again', async (_, fault, stored) => {
  const directory = await temporaryDirectory('udp');
  const uploads = join(directory, 'uploads');
  const original = join(directory, 'original');
  await writeFile(original, 'data');
  const port = await reservePorts();
  // The pause lets the acknowledgement of the last byte reach the sender.
  const preload = `import fs from 'node:fs/promises';
    import { syncBuiltinESMExports } from 'node:module';
    import { setTimeout } from 'node:timers/promises';
    const { rename } = fs;
    fs.rename = async (...names) => { await setTimeout(200); ${fault}; };
    syncBuiltinESMExports();`;
  const server = [pathOf('receive-files.js'), uploads, '127.0.0.1', String(port)];
  const faulty = new Subprocess([
    process.execPath,
    '--import',
    `data:text/javascript,${encodeURIComponent(preload)}`,
    ...server,
  ]);
  const sender = start('upload-file.js', original, '127.0.0.1', port);
  await Promise.race([faulty.ended, sender.ended]);
  await faulty.stop();
  new Subprocess([process.execPath, ...server]);
  await expect(sender.result()).rejects.toThrow('PEER_CLOSED');
  expect(await storedIn(uploads)).toEqual(stored);

  sender.start();
  await sender.result();
  expect(await storedIn(uploads)).toEqual([...stored, 'data']);
});

it('the sender fails when the receiver is killed and started again', async () => {
  let blocks = 0;
  const { sender, receiver } = await transfer(({ length }) => length < 1000 || ++blocks < 100);
  await expect.poll(() => blocks, { timeout: 30_000 }).toBeGreaterThan(100);
  await receiver.stop();
  receiver.start();
  await expect(sender.result()).rejects.toThrow('PEER_CLOSED');
});
