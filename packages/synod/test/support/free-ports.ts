/** Finds free TCP ports. */
import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';

/** Ports that were returned before. A node that is restarting may not listen on its port at the moment. */
const taken = new Set<number>();

/** Returns different free ports. They are below the ephemeral range, so that no outgoing connection takes one. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    const port = randomInt(10_000, 20_000);
    if (taken.has(port)) continue;
    taken.add(port);
    if (await isFree(port)) ports.push(port);
  }
  return ports;
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}
