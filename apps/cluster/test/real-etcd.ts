/** Runs etcd 3.4 for tests. Needs `etcd` and `etcdctl` on the path (Debian: etcd-server, etcd-client). */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { onTestFinished, test } from 'vitest';
import { readJson, waitFor } from './cluster-process.js';

/** A test that needs etcd. Without etcd it is skipped, or fails if `CI` is set. */
export const testWithEtcd = test.runIf(
  process.env.CI || ['etcd', 'etcdctl'].every((name) => spawnSync(name, ['--help']).error === undefined),
);

/** Runs etcd until the test ends, and waits until it is healthy. Returns a function that kills it earlier. */
export async function startRealEtcd(url: string, flags: readonly string[]): Promise<() => Promise<void>> {
  const child = spawn('etcd', [...clientFlags(url), '--bcrypt-cost=4', ...flags], { stdio: 'ignore' });
  await once(child, 'spawn');
  const exited = once(child, 'exit');
  const stop = async (): Promise<void> => {
    child.kill('SIGKILL');
    await exited;
  };
  onTestFinished(stop);
  await healthy(url);
  return stop;
}

/** Returns the flags with which a member serves clients at a URL. */
export function clientFlags(url: string): string[] {
  return [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`];
}

/** Waits until a member reports that it is healthy. */
export function healthy(url: string): Promise<unknown> {
  return waitFor(`the health of ${url}`, () =>
    fetch(`${url}/health`)
      .then(readJson)
      .catch(() => undefined),
  );
}
