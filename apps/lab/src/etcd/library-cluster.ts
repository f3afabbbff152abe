/** Runs three processes that use the package `synod`, for comparison with the servers of etcd's API. */
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { EngineKind } from '@synod/core';
import { nodeIds } from '@synod/etcd-tests';
import { reserveAddress, Subprocess } from '@synod/testing/internal/processes';
import type { LibraryOptions } from './library-process.js';
import type { LoadRunner, Timing } from './load.js';

const program = fileURLToPath(new URL('./library-process.js', import.meta.url));

/** Starts the processes, and returns them with their URLs and the runner of their loads. The caller stops them. */
export async function startLibraryNodes(engine: EngineKind, directory: string, takesLocks = false) {
  const peers: Record<string, string> = {};
  for (const id of nodeIds(3)) peers[id] = `ws://${await reserveAddress()}`;
  const processes = Object.keys(peers).map((id) => {
    const options: LibraryOptions = {
      takesLocks,
      id,
      engine,
      peers,
      directory: path.join(directory, `${engine}-${id}`),
    };
    const env = { NODE_ENV: 'production', NODE_EXTRA_CA_CERTS: undefined };
    return new Subprocess([process.execPath, program, JSON.stringify(options)], { env });
  });
  return { processes, urls: await Promise.all(processes.map(libraryUrl)), runner: runLibraryLoad };
}

/** Returns the URL at which a process takes loads, once its node is ready. */
async function libraryUrl(node: Subprocess): Promise<string> {
  const [, port] = await node.printed(/^listening .*"port":(\d+)/m);
  return `http://127.0.0.1:${port}`;
}

/** Divides a load among the processes. They take turns if it has fewer requests in flight than there are processes. */
const runLibraryLoad: LoadRunner = async (urls, { count = 1, inFlight = 1, first = 0, ...load }) => {
  const runPart = async (url: string, position: number): Promise<Timing> => {
    const share = (total: number) => Math.max(1, Math.floor((total + position) / urls.length));
    const part = {
      ...load,
      count: share(count),
      inFlight: share(inFlight),
      first: first + position * share(count),
    };
    const response = await fetch(url, { method: 'POST', body: JSON.stringify(part) });
    if (!response.ok) throw new Error(`a request of ${url} failed: ${await response.text()}`);
    return JSON.parse(await response.text());
  };
  const startMs = performance.now();
  const timings: Timing[] = [];
  if (inFlight >= urls.length) timings.push(...(await Promise.all(urls.map(runPart))));
  else for (const [position, url] of urls.entries()) timings.push(await runPart(url, position));
  return {
    seconds: (performance.now() - startMs) / 1000,
    p99Ms: Math.max(...timings.map(({ p99Ms }) => p99Ms)),
  };
};
