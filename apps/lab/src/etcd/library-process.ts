/**
 * One process of an application that uses the package `synod`. It runs each load that is posted to its port on its own
 * node, and answers with the timing.
 */
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import type { EngineKind } from '@synod/core';
import { machine, open } from 'synod';
import { type Load, timeRequests, value } from './load.js';

/** The argument of the process, as JSON. */
export interface LibraryOptions {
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

const options: LibraryOptions = JSON.parse(process.argv[2] ?? '');
const node = await open({ machine: store, ...options });
const put = (key: string) => node.commands.put({ key, value });
const get = (key: string) => node.read((state) => state.values.get(key));
await get('connected');

const server = createServer((request, response) => {
  (json(request) as Promise<Load>)
    .then((load) => timeRequests(load, load.workload === 'get' ? get : put))
    .then(
      (timing) => response.end(JSON.stringify(timing)),
      (error: unknown) => response.writeHead(500).end(String(error)),
    );
}).listen(0, '127.0.0.1', () => process.stdout.write(`listening ${JSON.stringify(server.address())}\n`));
