/** The growth of the six independent packages. */

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import {
  Balancer,
  LeastRequest,
  Maglev,
  PeakEwma,
  RingHash,
  RoundRobin,
  SmoothWeightedRoundRobin,
  type Strategy,
} from '@synod/balancer';
import { balancedFetch } from '@synod/balancer/fetch';
import { ByteReader, ByteWriter } from '@synod/core';
import { ManualClock } from '@synod/core/memory';
import { crc32c, openFrame, sealFrame } from '@synod/integrity';
import { udpStream } from '@synod/integrity/stream';
import { reservePorts } from '@synod/testing/internal/processes';
import { createWebSocketTransport, typedCalls } from '@synod/transport-ws';
import { InMemoryCluster, measuredEngines } from '../in-memory-cluster.js';
import { type GrowthCase, numbered, type Subject } from './measure-growth.js';

const core: readonly GrowthCase[] = [
  {
    item: 'write and read a string',
    grows: 'strings',
    size: 1000,
    open(size) {
      const names = numbered(size, (number) => `node-${number}`);
      const run = () => {
        const writer = new ByteWriter();
        for (const name of names) writer.string(name);
        const reader = new ByteReader(writer.view());
        return names.map(() => reader.string());
      };
      return { run, items: size };
    },
  },
  {
    item: 'set and fire a timer of `ManualClock`',
    grows: 'timers',
    size: 1000,
    open(size) {
      const clock = new ManualClock();
      for (let delayMs = 1; delayMs <= size; delayMs++) clock.after(delayMs, () => {});
      return {
        run() {
          clock.after(size, () => {});
          clock.advance(1);
        },
      };
    },
  },
];

function engineCases(engine: (typeof measuredEngines)[number]): readonly GrowthCase[] {
  const data = new Uint8Array(64);
  const commit = (cluster: InMemoryCluster, commands: number) => {
    cluster.propose(numbered(commands, (proposal) => ({ proposal, data })));
    cluster.settle();
  };
  return [
    {
      item: 'commit a command of a batch',
      grows: 'commands',
      size: 100,
      open(size) {
        const cluster = new InMemoryCluster(engine);
        const run = (turn: number) => {
          commit(cluster, size);
          if ((turn * size) % 10_000 === 0) cluster.compact();
        };
        return { run, items: size };
      },
    },
    {
      item: 'commit one command',
      grows: 'log entries',
      size: 10_000,
      open(size) {
        const cluster = new InMemoryCluster(engine);
        for (let entries = 0; entries < size; entries += 1000) commit(cluster, 1000);
        return { run: () => commit(cluster, 1) };
      },
    },
  ];
}

const integrity: readonly GrowthCase[] = [
  {
    item: 'checksum, seal and open a kB',
    grows: 'kB',
    size: 100,
    open(size) {
      const data = new Uint8Array(size * 1000);
      return {
        run: () => [crc32c(data), openFrame(sealFrame(data), 0, { frameBytesMax: 2 ** 24 })],
        items: size,
      };
    },
  },
  {
    item: 'send a kB over UDP',
    grows: 'kB in a write',
    size: 200,
    async open(size) {
      const socket = createSocket('udp4').bind(0, '127.0.0.1');
      await once(socket, 'listening');
      const writer = udpStream(createSocket('udp4'), { port: socket.address().port });
      const reader = udpStream(socket);
      const data = Buffer.alloc(size * 1000);
      let bytes = 0;
      reader.on('data', ({ length }) => {
        bytes += length;
        if (bytes % data.length === 0) reader.emit('complete');
      });
      const run = () => {
        writer.write(data);
        return once(reader, 'complete');
      };
      return { run, items: size, close: () => [writer.destroy(), reader.destroy()] };
    },
  },
];

const strategies: Readonly<Record<string, () => Strategy | undefined>> = {
  default: () => undefined,
  'round robin': () => new RoundRobin(),
  'weighted round robin': () => new SmoothWeightedRoundRobin(),
  'least request': () => new LeastRequest(),
  'peak EWMA': () => new PeakEwma(),
  'ring hash': () => new RingHash(),
  Maglev: () => new Maglev(),
};
const endpointsOf = (size: number) => numbered(size, (number) => ({ id: `n${number}` }));

const balancer: readonly GrowthCase[] = [
  ...Object.entries(strategies).map(([name, strategy]) => ({
    item: `pick: ${name}`,
    grows: 'servers',
    size: 100,
    open(size: number): Subject {
      const subject = new Balancer({ endpoints: endpointsOf(size), strategy: strategy() });
      return {
        run(nowMs) {
          const pick = subject.pick({ nowMs, key: nowMs });
          if (pick.type !== 'none') subject.done(pick, { result: 'success', nowMs, latencyMs: 1 });
        },
      };
    },
  })),
  {
    item: 'update a server of a ring',
    grows: 'servers',
    size: 100,
    open(size) {
      const subject = new Balancer({ endpoints: endpointsOf(size), strategy: new RingHash() });
      const run = (nowMs: number) => {
        subject.update(endpointsOf(size - (nowMs % 2)), nowMs);
        return subject.pick({ nowMs, key: nowMs });
      };
      return { run, items: size };
    },
  },
  {
    item: '`balancedFetch` without a network',
    grows: 'servers',
    size: 100,
    async open(size) {
      const urls = numbered(size, (number) => `http://127.0.0.1:${20_000 + number}`);
      const get = balancedFetch(urls, { fetch: async () => new Response('ok') });
      const run = async () => (await get('/')).text();
      // The first request to a server costs more, and the slices are too short to get past a thousand of those.
      for (let request = 0; request < 5000; request++) await run();
      return { run };
    },
  },
];

async function connectCalls() {
  const port = await reservePorts(2);
  const peers = { a: `ws://127.0.0.1:${port}`, b: `ws://127.0.0.1:${port + 1}` };
  const a = createWebSocketTransport({ id: 'a', peers });
  const b = createWebSocketTransport({ id: 'b', peers });
  const methods = { echo: (value: unknown) => value };
  typedCalls(b, methods);
  const call = typedCalls(a, methods);
  await Promise.all([a.start(), b.start(), a.waitForPeer('b')]);
  return {
    echo: (value: unknown) => call('b', 'echo', value),
    close: () => Promise.all([a.close(), b.close()]),
  };
}

const transport: readonly GrowthCase[] = [
  {
    item: 'typed call',
    grows: 'calls in flight',
    size: 100,
    async open(size) {
      const { echo, close } = await connectCalls();
      return { run: () => Promise.all(numbered(size, echo)), items: size, close };
    },
  },
  {
    item: 'send and return an object',
    grows: 'objects in a call',
    size: 500,
    async open(size) {
      const { echo, close } = await connectCalls();
      const orders = numbered(size, (id) => ({ id, placed: new Date(id) }));
      return { run: () => echo(orders), items: size, close };
    },
  },
];

/** The cases, by package. */
export const packageCases = {
  core,
  ...Object.fromEntries(measuredEngines.map((engine) => [engine.kind, engineCases(engine)])),
  integrity,
  balancer,
  'transport-ws': transport,
};
