/** Runs three processes that use `synod` as a library, to compare their speed with etcd and `synod etcd`. */
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { EngineKind } from '@synod/core';
import { nodeIds } from '@synod/etcd-tests';
import { reserveAddress, Subprocess } from '@synod/testing/internal/processes';
import type { LibraryOptions } from './library-process.js';
import type { LoadRunner, Timing } from './load.js';

const program = fileURLToPath(new URL('./library-process.js', import.meta.url));

/** Starts the processes. Returns them, their URLs, and a `runner` that sends them workloads. The caller stops them. */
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

/** Waits until a process is ready, and returns the URL at which it accepts workloads. */
async function libraryUrl(node: Subprocess): Promise<string> {
  const [, port] = await node.printed(/^listening .*"port":(\d+)/m);
  return `http://127.0.0.1:${port}`;
}

/**
 * Divides a workload among the processes. If `inFlight` is less than the number of processes, they run their shares one
 * after another, because running them together would exceed `inFlight`.
 */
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
