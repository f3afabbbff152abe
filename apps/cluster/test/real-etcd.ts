/** Runs the installed etcd for tests. */
import {
  eventually,
  requireProgram,
  type SkippableTest,
  Subprocess,
} from '@synod/testing/internal/processes';
import { fetchJson } from './cluster-process.js';

/** Skips a test if etcd is missing. */
export function requireEtcd(test: SkippableTest): void {
  requireProgram(test, 'etcd', 'etcd-server');
  requireProgram(test, 'etcdctl', 'etcd-client');
}

/** Starts etcd, and waits until it is healthy. */
export async function startRealEtcd(url: string, flags: readonly string[]): Promise<Subprocess> {
  const etcd = new Subprocess(['etcd', ...clientFlags(url), '--bcrypt-cost=4', ...flags]);
  await healthy(url);
  return etcd;
}

/** Returns the flags with which a member serves clients at a URL. */
export function clientFlags(url: string): string[] {
  return [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`];
}

/** Waits until a member reports that it is healthy. */
export function healthy(url: string): Promise<unknown> {
  return eventually(() => fetchJson(`${url}/health`));
}
