/** A watch that continues across broken connections without skipping or repeating an event. */
import { describeValue } from '@synod/core/toolkit';
import { backoffMs, waitAtMost } from '../cancellation.js';
import type { Connection } from '../connection/connection.js';
import { missedChange } from '../connection/route.js';
import { EtcdError, hasCode, isTransient } from '../errors.js';
import { type KeyRange, readRevision, revisionOf, type Stored } from './ranges.js';
import { WatchAudit } from './watch-audit.js';

/** A change of one key. */
export interface KeyEvent {
  readonly isDelete: boolean;
  readonly kv: Stored;
}

/** All events of one revision. */
export interface Batch<Event> {
  readonly revision: number;
  readonly events: Event[];
}

/** What to watch. */
export interface WatchPlan {
  readonly range: KeyRange;
  /** The first revision to report. */
  readonly from: number;
  readonly signal: AbortSignal;
  /** Additional gRPC metadata. */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
  readonly onlyDeletes?: boolean;
  /** Whether the caller reads the range again after `COMPACTED`, which also helps if the watch does not work. */
  readonly readsAgain?: boolean;
  /** Called when the watch is established or interrupted. */
  readonly onConnected?: (isConnected: boolean) => void;
}

const deleteEvent = 1;
const noPutFilter = 0;

/**
 * Yields each revision that changes a range, once and in order. It ends only by throwing: when the signal is aborted, the
 * history is compacted or replaced, or the user may not read the range.
 *
 * @param convert - Returns what is kept of an event until its revision is complete. One revision can delete millions of
 * keys, and keeping their messages would make the garbage collector pause an embedded store for long.
 */
export async function* watchRange<Event>(
  connection: Connection,
  plan: WatchPlan,
  convert: (event: KeyEvent) => Event | Promise<Event>,
): AsyncGenerator<Batch<Event>> {
  const { range, signal, onConnected } = plan;
  const { timeoutMs, warn } = connection.settings;
  const subject = `the watch of ${describeValue(Buffer.from(range.key).toString())}`;
  let next = plan.from;
  connection.readableKey = range.key;
  const audit = new WatchAudit(connection, range, next - 1, signal);
  const check = (member: bigint) => audit.check(member);
  const seen = { clusterId: 0n, revision: 0 };
  let outage: { readonly sinceMs: number; hasWarned: boolean } | undefined;
  for (let failures = 0; ; failures++) {
    try {
      const request = requestFrom(next, plan);
      const batches: Batch<Event>[] = [];
      audit.member = 0n;
      for await (const response of connection.stream('Watch', request, signal, check, plan.metadata)) {
        audit.member = response.header?.memberId ?? 0n;
        if (response.compactRevision > 0)
          throw discontinued(
            `${subject} needs revision ${next}, but the history is compacted through ${response.compactRevision}`,
          );
        if (response.canceled) {
          // The reasons differ between versions of etcd. A read renews an expired token, or fails with a precise error.
          await readRevision(connection, range, { signal });
          throw new EtcdError('UNAVAILABLE', `the server cancelled it: ${response.cancelReason}`);
        }
        if (response.created) {
          if (await isReplaced(connection, plan, seen, response.header))
            throw discontinued(`${subject} cannot continue, because the store was restored or replaced`);
          failures = 0;
          outage = undefined;
          onConnected?.(true);
        } else if (response.events.length === 0) {
          // Only the header of a progress notification says that all events up to its revision have been sent.
          next = Math.max(next, revisionOf(response) + 1);
        }
        seen.clusterId ||= response.header?.clusterId ?? 0n;
        seen.revision = Math.max(seen.revision, revisionOf(response));
        for (const { type, kv } of response.events) {
          if (kv === undefined || kv.modRevision < next) continue;
          const revision = kv.modRevision;
          if (batches.at(-1)?.revision !== revision) batches.push({ revision, events: [] });
          batches.at(-1)?.events.push(await convert({ isDelete: type === deleteEvent, kv }));
        }
        // A fragment can end within a revision.
        for (const batch of response.fragment ? [] : batches.splice(0)) {
          if (batch.revision < next) continue;
          next = batch.revision + 1;
          audit.isReaderBusy = true;
          yield batch;
          audit.isReaderBusy = false;
        }
        audit.reached(next - 1);
      }
    } catch (error) {
      if (signal.aborted || !isTransient(error)) throw error;
      if (error.cause === missedChange && plan.readsAgain) throw discontinued(error.message);
      if (error.cause === missedChange) warn(`${subject} is behind, and starts again`, error);
      outage ??= { sinceMs: performance.now(), hasWarned: false };
      if (!outage.hasWarned && performance.now() - outage.sinceMs > timeoutMs) {
        outage.hasWarned = true;
        connection.monitor?.failed('UNAVAILABLE', `${subject} is interrupted`);
        warn(`${subject} is interrupted, and continues when the store is back`, error);
      }
    }
    onConnected?.(false);
    await waitAtMost(backoffMs(failures), signal);
  }
}

/**
 * etcd accepts a watch that starts at the compacted revision, but omits the deletions of that revision (etcd#18089).
 * Starting one revision earlier turns this loss into an error.
 */
function requestFrom(next: number, { range, onlyDeletes }: WatchPlan) {
  const startRevision = Math.max(1, next - 1);
  const filters = onlyDeletes ? [noPutFilter] : [];
  return { createRequest: { startRevision, progressNotify: true, fragment: true, filters, ...range } };
}

/**
 * Returns whether the header of a response belongs to another history than those seen before. A store that was restored
 * from a backup accepts a watch from a revision that it has lost, and then skips all changes up to that revision.
 */
async function isReplaced(
  connection: Connection,
  { range, signal }: WatchPlan,
  seen: { readonly clusterId: bigint; readonly revision: number },
  { clusterId, revision } = seen,
): Promise<boolean> {
  // A proxy can leave the id out.
  if (clusterId !== 0n && seen.clusterId !== 0n && clusterId !== seen.clusterId) return true;
  // A member that lags also reports an earlier revision, but not in a linearizable read.
  return revision < seen.revision && (await readRevision(connection, range, { signal })) < seen.revision;
}

function discontinued(problem: string): EtcdError {
  return new EtcdError('COMPACTED', `${problem}: list the keys and watch from there, or use mirror()`);
}

/**
 * Resolves when a key that existed at a revision has been deleted, even if it was created again since.
 *
 * @throws EtcdError when the signal is aborted, or the user may not read the key.
 */
export async function untilDeleted(
  connection: Connection,
  key: Uint8Array,
  revision: number,
  signal: AbortSignal,
  metadata?: WatchPlan['metadata'],
): Promise<void> {
  let existedAt = revision;
  for (let isCompacted = false; ; isCompacted = true) {
    try {
      if (isCompacted) {
        const response = await connection.call(
          'Range',
          { key, keysOnly: true },
          { isRepeatable: true, signal },
        );
        if ((response.kvs[0]?.createRevision ?? Number.POSITIVE_INFINITY) > existedAt) return;
        existedAt = revisionOf(response);
      }
      const plan = { range: { key }, from: existedAt + 1, signal, onlyDeletes: true, readsAgain: true };
      for await (const _ of watchRange(connection, { metadata, ...plan }, () => true)) return;
    } catch (error) {
      if (signal.aborted || !(hasCode(error, 'COMPACTED') || isTransient(error))) throw error;
    }
  }
}
