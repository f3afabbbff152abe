/**
 * Lookups of host names. By default, Node.js runs two at a time for the whole process, and it cannot cancel one. If each
 * retry of a connection started another, one name that gets no answer would delay all others, also the application's.
 */

interface Address {
  address: string;
  family: number;
}

interface LookupOptions {
  readonly all?: boolean | undefined;
  readonly hints?: number | undefined;
}

type LookupError = Error & { readonly code?: string | undefined };

/** The part that is used. It is read at the first lookup, so that this module loads in a browser. */
declare const process: {
  getBuiltinModule(name: 'node:dns'): {
    lookup(
      host: string,
      options: LookupOptions,
      done: (error: LookupError | null, all: Address[]) => void,
    ): void;
  };
};

const timedOutNamesMax = 1000;

/** The lookups that run or wait for their turn, by name. */
const pending = new Map<string, Promise<Address[]>>();
/** The names whose latest lookup timed out, the most recent last. */
const timedOutNames = new Set<string>();
/** The last lookup in the queue of those names. */
let lastTurn: Promise<Address[]> | undefined;

/**
 * Looks up a host name with `dns.lookup`. Pass it as the option `lookup` of every socket that may connect again.
 *
 * At most one lookup of a name is pending, and all callers get its result. No result is cached. Names whose latest
 * lookup timed out (`EAI_AGAIN`) take turns, so together they occupy one thread. Other names never wait for a turn.
 *
 * @param options - `hints` apply only if this call starts the lookup. `family` is not supported.
 * @param done - Gets the error of `dns.lookup`, or the first address and its family, or with `all` a list of both.
 */
export function sharedLookup(
  host: string,
  options: LookupOptions,
  done: (error: Error | null, found: string | Address[], family?: number) => void,
): void {
  const lookup = pending.get(host) ?? schedule(host, options.hints);
  lookup.then(
    (all) => (options.all ? done(null, [...all]) : done(null, all[0]?.address ?? '', all[0]?.family)),
    (error: Error) => done(error, []),
  );
}

/**
 * Returns {@link sharedLookup} for one socket, and a function that returns the name for which this socket still waits, if any.
 * With it, a timeout can say that the lookup was its cause.
 */
export function observedLookup(): { lookup: typeof sharedLookup; pendingLookup: () => string | undefined } {
  let name: string | undefined;
  const lookup: typeof sharedLookup = (host, options, done) => {
    name = host;
    sharedLookup(host, options, (...result) => {
      name = undefined;
      done(...result);
    });
  };
  return { lookup, pendingLookup: () => name };
}

/** Returns the reason for a timeout that has passed while the lookup of a name was pending. */
export function describeSlowLookup(name: string, timeoutMs: number): string {
  return `the lookup of the name ${name} took more than ${timeoutMs} ms`;
}

function schedule(host: string, hints: number | undefined): Promise<Address[]> {
  const start = () => askResolver(host, hints).finally(() => pending.delete(host));
  const takesTurns = timedOutNames.has(host);
  const lookup = takesTurns && lastTurn !== undefined ? lastTurn.then(start, start) : start();
  if (takesTurns) lastTurn = lookup;
  pending.set(host, lookup);
  return lookup;
}

function askResolver(host: string, hints: number | undefined): Promise<Address[]> {
  return new Promise((resolve, reject) => {
    process.getBuiltinModule('node:dns').lookup(host, { hints, all: true }, (error, all) => {
      timedOutNames.delete(host);
      if (error?.code === 'EAI_AGAIN') rememberTimeout(host);
      if (error) reject(error);
      else resolve(all);
    });
  });
}

function rememberTimeout(host: string): void {
  timedOutNames.add(host);
  const [oldest = host] = timedOutNames;
  if (timedOutNames.size > timedOutNamesMax) timedOutNames.delete(oldest);
}
