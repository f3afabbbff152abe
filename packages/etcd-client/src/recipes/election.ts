/** Leader election: a lock that is acquired again whenever it is lost, and whose holder others can observe. */
import { parseFunction } from '@synod/core/toolkit';
import {
  backoffMs,
  cancellable,
  parseOptions,
  Scope,
  type StreamOptions,
  waitAtMost,
} from '../cancellation.js';
import type { Connection } from '../connection/connection.js';
import { hasCode, isTransient } from '../errors.js';
import { statesOf } from '../keys/mirror.js';
import { Prefix, type Stored } from '../keys/ranges.js';
import { acquire, type Claim, type Lock, type LockOptions, lockOf, parseClaim, type Ticket } from './lock.js';

/** Options of `client.lead`. */
export interface LeadOptions extends LockOptions {
  /** Ends the candidacy. If this process leads, the work's signal is aborted, and it resigns when the work has ended. */
  readonly signal?: AbortSignal | undefined;
  /** Maximum time to wait for each term in milliseconds. Default: no limit, even while the store is unreachable. */
  readonly timeoutMs?: number | undefined;
}

/** The leader of an election, or the holder of a lock. */
export interface Leader {
  /** The `value` that it gave. */
  readonly value: string;
  /** Its fencing token. */
  readonly token: number;
}

/** Runs `work` whenever this process is the leader. See `Client.lead`. */
export async function lead(
  connection: Connection,
  name: string,
  work: (lock: Lock) => unknown,
  options: LeadOptions,
): Promise<void> {
  const claim = parseClaim('leadership', name, options);
  parseFunction(work, 'work');
  const candidacy = new Scope(options.signal, connection.closing);
  const { signal } = candidacy;
  try {
    while (!signal.aborted) {
      const ticket = await campaign(connection, claim, signal, options.timeoutMs);
      if (ticket !== undefined && (await connection.delayClose(serve(connection, ticket, work, signal))))
        return;
    }
  } finally {
    candidacy.end();
  }
}

/** Waits for the lock through outages and lost leases. Returns nothing if the candidacy ends first. */
async function campaign(
  connection: Connection,
  claim: Claim,
  candidacy: AbortSignal,
  timeoutMs: number | undefined,
): Promise<Ticket | undefined> {
  const scope = new Scope(candidacy).limit(timeoutMs, `${claim.subject} was not acquired`);
  const { signal } = scope;
  try {
    for (let failures = 0; ; failures++) {
      try {
        return await acquire(connection, claim, { signal }, true);
      } catch (error) {
        if (candidacy.aborted) return undefined;
        if (signal.aborted || !isTransient(error)) throw error;
        connection.settings.warn(`the campaign for ${claim.subject} starts again`, error);
        await waitAtMost(backoffMs(failures), signal);
      }
    }
  } finally {
    scope.end();
  }
}

/** Runs the work for one term, and resigns only when it has ended. Returns whether it ended by itself. */
async function serve(
  connection: Connection,
  ticket: Ticket,
  work: (lock: Lock) => unknown,
  candidacy: AbortSignal,
): Promise<boolean> {
  const { lease } = ticket;
  lease.closesWithClient = false;
  const term = new Scope(candidacy, lease.signal);
  const isLeading = () => lease.isAlive && !term.signal.aborted;
  try {
    if (isLeading()) await work(lockOf(ticket, term.signal));
    return isLeading();
  } catch (error) {
    // A guarded write can learn of the loss before the watch on the key does.
    if (hasCode(error, 'CONDITION_FAILED') && (await hasLostKey(connection, ticket))) lease.lose(error);
    if (isLeading()) throw error;
    return false;
  } finally {
    if (hasCode(lease.signal.reason, 'SESSION_LOST'))
      connection.settings.warn('the work has stopped', lease.signal.reason);
    await lease.close();
    term.end();
  }
}

async function hasLostKey(connection: Connection, { lease, key, token }: Ticket): Promise<boolean> {
  const policy = { isRepeatable: true, signal: lease.signal };
  const response = await connection.call('Range', { key, keysOnly: true }, policy).catch(() => undefined);
  return response?.kvs[0]?.createRevision !== token;
}

/** Yields the current leader and each later one. See `Client.leader`. */
export function observeLeader(
  connection: Connection,
  name: string,
  options: StreamOptions,
): AsyncIterable<Leader | undefined> {
  const prefix = Prefix.ofName(name, 'the name of the election');
  const convert = ({ value, createRevision }: Stored): Leader => ({
    value: Buffer.from(value).toString(),
    token: createRevision,
  });
  return cancellable(
    [parseOptions(options, ['signal']).signal, connection.closing],
    async function* (signal) {
      let reported: string | undefined;
      for await (const candidates of statesOf(connection, prefix, convert, signal)) {
        const [leader] = [...candidates.values()].sort((left, right) => left.token - right.token);
        const identity = `${leader?.token} ${leader?.value}`;
        if (identity !== reported) yield leader;
        reported = identity;
      }
    },
  );
}
