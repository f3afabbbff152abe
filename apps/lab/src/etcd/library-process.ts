/**
 * A benchmark process that runs one node with the package `synod`. It receives the description of a workload (`Load`)
 * by HTTP POST, makes those requests on its own node, and responds with the timing.
 */
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import type { EngineKind } from '@synod/core';
import { embed, machine, open } from 'synod';
import { type Load, timeRequests, value } from './load.js';

/** The argument of the process, as JSON. */
export interface LibraryOptions {
  /** Whether to measure locks of the built-in store (`embed`), instead of a custom state machine (`open`). */
  readonly takesLocks: boolean;
  readonly id: string;
  readonly engine: EngineKind;
  readonly directory: string;
  readonly peers: Readonly<Record<string, string>>;
}

const store = machine({
  initial: { values: new Map<string, string>() },
  commands: {
    put: (state, put: { key: string; value: string }) => void state.values.set(put.key, put.value),
  },
});

const { takesLocks, ...options }: LibraryOptions = JSON.parse(process.argv[2] ?? '');
const { put, get } = await (takesLocks ? openLocks() : openValues());
await get('connected');

async function openValues() {
  const node = await open({ machine: store, ...options });
  return {
    put: (key: string) => node.commands.put({ key, value }),
    get: (key: string) => node.read((state) => state.values.get(key)),
  };
}

async function openLocks() {
  const { client } = await embed(options);
  return {
    put: async (name: string) => await (await client.lock(name)).release(),
    get: (key: string) => client.keys('').get(key),
  };
}

const server = createServer((request, response) => {
  (json(request) as Promise<Load>)
    .then((load) => timeRequests(load, load.workload === 'get' ? get : put))
    .then(
      (timing) => response.end(JSON.stringify(timing)),
      (error: unknown) => response.writeHead(500).end(String(error)),
    );
}).listen(0, '127.0.0.1', () => process.stdout.write(`listening ${JSON.stringify(server.address())}\n`));
