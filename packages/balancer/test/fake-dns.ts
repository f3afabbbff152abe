/** A host name whose addresses are set by the test. */
import dns from 'node:dns';
import { onTestFinished, vi } from 'vitest';

/** Returns what a lookup of all addresses yields. */
export const answerOf = (addresses: readonly string[]) =>
  addresses.map((address) => ({ address, family: address.includes(':') ? 6 : 4 }));

/** Creates a replacement for `dns.lookup`. */
export const lookupOf = (addresses: () => readonly string[]) =>
  ((_name: string, { all }: dns.LookupOptions, done: (...values: unknown[]) => void) =>
    setImmediate(done, null, all ? answerOf(addresses()) : addresses()[0], 4)) as never;

/**
 * Resolves `api.test` and stops the timers, until the end of the test.
 *
 * @param lookUp - Answers the lookups of the balancer. Sockets always get the `records`.
 */
export function fakeDns(
  records: () => readonly string[],
  lookUp = (): Promise<unknown> => new Promise((resolve) => setImmediate(resolve, answerOf(records()))),
): void {
  const { lookup } = dns;
  const fake = lookupOf(records);
  vi.spyOn(dns, 'lookup').mockImplementation((...values) =>
    (values[0] === 'api.test' ? fake : lookup)(...values),
  );
  vi.spyOn(dns.promises, 'lookup').mockImplementation(() => lookUp() as never);
  // On a busy machine, the time limit for a lookup could pass.
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => {
    vi.useRealTimers();
    vi.restoreAllMocks();
  });
}

/** Sends a batch of requests, and returns the distinct answers. */
export async function answersOf(
  send: (path: string) => Promise<{ text(): Promise<string> }>,
): Promise<string[]> {
  const answers = await Promise.all(Array.from({ length: 12 }, async () => (await send('/')).text()));
  return [...new Set(answers)].sort();
}
