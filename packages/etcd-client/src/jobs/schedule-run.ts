/** One call of a schedule's function: when it is told to stop, and what counts as a success. */
import { describeStack, describeThrown, shorten } from '@synod/core/toolkit';
import { Scope, waitAtMost } from '../cancellation.js';
import { isInterruption } from '../recipes/election.js';
import type { Ticket } from '../recipes/lock.js';
import { type Job, ownershipOf } from './job.js';
import type { Ending, Run } from './schedule-record.js';
import type { ScheduledRun } from './schedule-types.js';

/** The function of a schedule, and its time limit in milliseconds. */
export interface Work {
  readonly call: (run: ScheduledRun) => unknown;
  readonly timeoutMs: number | undefined;
}

/** What a run has thrown, or why else it has failed. */
interface Failure {
  readonly error: unknown;
}

/** How long a run may take to stop after its time limit, in milliseconds. Then the schedule continues without it. */
const stopMsMax = 10_000;
const errorLengthMax = 200;

/** Calls the work, reports a failure, and returns how the run has ended. Never rejects. */
export async function callWork(
  job: Job,
  work: Work,
  run: Run,
  ticket: Omit<Ticket, 'keys'>,
): Promise<Ending> {
  const limit = new Scope().limit(work.timeoutMs, 'it has not ended');
  const stopping = new Scope(limit.signal, job.stopping, job.connection.closing);
  // A run counts as failed once `stopping` is aborted. Losing the lease therefore aborts only the work's own signal, so
  // that work that finishes during an outage of the store still counts as successful.
  const scope = new Scope(stopping.signal, ticket.lease.signal);
  const { attempt, isManual } = run;
  const scheduledAt = new Date(run.scheduledAt);
  const given = Object.assign(ownershipOf(ticket, scope.signal), { scheduledAt, attempt, isManual });
  const settled = failureOf(work, given, stopping.signal);
  const failure = await (work.timeoutMs === undefined ? settled : abandonAfter(limit.signal, settled));
  for (const each of [scope, stopping, limit]) each.end();
  if (failure === undefined) return { outcome: 'succeeded', endedAt: Date.now() };
  // Include the attempt number, because a warning with the same text as the previous one would be suppressed.
  const which = attempt === 1 ? 'the run' : `attempt ${attempt} of the run`;
  const subject = `${which} of ${job.subject} for ${scheduledAt.toISOString()} has failed`;
  job.connection.settings.warn(subject, failure.error, describeStack(failure.error));
  const error = shorten(describeThrown(failure.error), errorLengthMax);
  return { outcome: 'failed', endedAt: Date.now(), error };
}

async function failureOf(
  { call }: Work,
  run: ScheduledRun,
  stopping: AbortSignal,
): Promise<Failure | undefined> {
  try {
    await call(run);
  } catch (error) {
    if (!stopping.aborted || !isInterruption(error, stopping)) return { error };
  }
  // Work that returns after `stopping` was aborted may be incomplete, so it counts as failed.
  return stopping.aborted ? { error: describeStop(stopping) } : undefined;
}

/** Waits for the work, but only {@link stopMsMax} beyond its time limit. */
async function abandonAfter(
  limit: AbortSignal,
  settled: Promise<Failure | undefined>,
): Promise<Failure | undefined> {
  const hasSettled = settled.then(() => true);
  await waitAtMost(Number.POSITIVE_INFINITY, limit, hasSettled);
  if (await waitAtMost(stopMsMax, undefined, hasSettled)) return await settled;
  return { error: `${describeStop(limit)}. It ignores its signal, so it may still run beside later runs` };
}

function describeStop({ reason }: AbortSignal): string {
  return `it was told to stop, because ${describeThrown(reason)}`;
}
