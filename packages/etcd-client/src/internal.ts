/**
 * The client's connection, and its formats of locks and schedules, for the other packages of Synod. Applications do not
 * need this entry point, and it may change in any release.
 */

export { createClient } from './client.js';
export { type CallName, Connection, type Sparse } from './connection/connection.js';
export { Http2Channel } from './connection/http2-channel.js';
export { openChannels } from './connection/settings.js';
export { parseCloseOptions } from './connection/shutdown.js';
export { createCountedClient } from './counted-client.js';
export { contenderOf, JobOverview, type JobsDocument } from './jobs/overview.js';
export { changeSchedule, type ScheduleAction, schedulesOf } from './jobs/schedule-control.js';
export { lateFromOf, recordFormat, type ScheduleRecord, scheduleKeys } from './jobs/schedule-record.js';
export { parseTimetable, type Timetable } from './jobs/timetable.js';
export { isLockKey, Prefix, readPages } from './keys/ranges.js';
export { hasLockHeader } from './recipes/contenders.js';
