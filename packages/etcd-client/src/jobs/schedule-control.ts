/**
 * Reads and changes schedules by name. A change only rewrites the schedule's record in the store, so it works even if
 * no process is running the schedule.
 */
import { InvalidArgumentError } from '@synod/core';
import { describeValue } from '@synod/core/toolkit';
import { type CallOptions, Deadline, parseOptions } from '../cancellation.js';
import type { Connection } from '../connection/connection.js';
import { PrefixKeys, type PutOptions } from '../keys/keys.js';
import { Prefix } from '../keys/ranges.js';
import {
  paused,
  recordFormat,
  removed,
  resumed,
  type ScheduleRecord,
  scheduleKeys,
  showingLosses,
  statusOf,
  triggered,
} from './schedule-record.js';
import type { Schedules } from './schedule-types.js';

/** A change of a schedule, named as the method of {@link Schedules}. */
export type ScheduleAction = keyof typeof changes;

const changes = { trigger: triggered, pause: paused, resume: resumed, remove: removed };
/** How long the record of a removed schedule stays, so that its processes see it, in milliseconds. */
const removedTtlMs = 3_600_000;
/** Thrown inside `update` to end it without a write. */
const unchanged = new Error('the record is unchanged');

/** Returns `Client.schedules`. */
export function schedulesOf(connection: Connection): Schedules {
  const records = recordsOf(connection);
  const change =
    (action: ScheduleAction) =>
    async (name: string, options: CallOptions = {}) => {
      const ttlMs = action === 'remove' ? removedTtlMs : undefined;
      await updateRecord(records, name, (record) => changeSchedule(action, name, record), {
        ...parseOptions(options),
        ttlMs,
      });
    };
  return {
    async status(name, options) {
      const record = await readForStatus(connection, name, options);
      return record === undefined || record.isRemoved ? undefined : statusOf(record);
    },
    trigger: change('trigger'),
    pause: change('pause'),
    resume: change('resume'),
    remove: change('remove'),
  };
}

/** Returns the records of all schedules, by their names. */
export function recordsOf(connection: Connection): PrefixKeys<ScheduleRecord> {
  return new PrefixKeys(connection, new Prefix(scheduleKeys.record), recordFormat);
}

/**
 * Updates the record of a schedule, but does not write if `change` returns the same object. A process claims a run at
 * the revision that its watch last reported, so frequent needless writes would make all claims fail.
 */
export async function updateRecord(
  records: PrefixKeys<ScheduleRecord>,
  name: string,
  change: (record: ScheduleRecord | undefined) => ScheduleRecord,
  options?: PutOptions,
): Promise<void> {
  const changeOrThrow = (record: ScheduleRecord | undefined) => {
    const changed = change(record);
    if (changed === record) throw unchanged;
    return changed;
  };
  try {
    await records.update(name, changeOrThrow, options);
  } catch (error) {
    if (error !== unchanged) throw error;
  }
}

/** Reads the record of a schedule, and shows the runs whose leases have expired as lost. */
export async function readForStatus(
  connection: Connection,
  name: string,
  options: CallOptions = {},
): Promise<ScheduleRecord | undefined> {
  const records = recordsOf(connection);
  const deadline = new Deadline(parseOptions(options), connection.settings.timeoutMs);
  const record = (await records.get(name, options))?.value;
  if (record === undefined || record.running.length === 0) return record;
  const ids = record.running.map(({ id }) => id);
  const success = ids.map((id) => ({ requestRange: { key: Buffer.from(scheduleKeys.run + id) } }));
  const { responses } = await connection.call(
    'Txn',
    { success },
    { isRepeatable: true, ...deadline.remaining },
  );
  const absent = ids.filter((_, at) => responses[at]?.responseRange?.kvs.length === 0);
  if (absent.length === 0) return record;
  // Read the record again, because a run's key is also absent if the run ended normally after the first read.
  const current = await records.get(name, deadline.remaining);
  return current && showingLosses(current.value, ({ id }) => absent.includes(id));
}

/**
 * Returns the record after an action. It must be written with compare-and-set. If the action changes nothing, returns
 * `record` itself, which should not be written again.
 *
 * @throws InvalidArgumentError when the schedule does not exist.
 */
export function changeSchedule(
  action: ScheduleAction,
  name: string,
  record: ScheduleRecord | undefined,
): ScheduleRecord {
  if (record === undefined || record.isRemoved)
    throw new InvalidArgumentError(
      `the schedule ${describeValue(name)} ${record ? 'was removed' : 'does not exist'}: give a name that "synod jobs" lists`,
    );
  return changes[action](record, Date.now());
}
