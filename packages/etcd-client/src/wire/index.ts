/**
 * The protobuf codec of etcd's API and the client's transport, shared with `@synod/etcd-server`. Applications do not
 * need this entry point, and it may change in any release.
 */

export { createClient } from '../client.js';
export { type CallName, Connection, type Sparse } from '../connection/connection.js';
export { Http2Channel } from '../connection/http2-channel.js';
export { openChannels } from '../connection/settings.js';
export { parseCloseOptions } from '../connection/shutdown.js';
export { createCountedClient } from '../counted-client.js';
export { contenderOf, JobOverview, type JobsDocument } from '../jobs/overview.js';
export { changeSchedule, type ScheduleAction, schedulesOf } from '../jobs/schedule-control.js';
export { lateFromOf, recordFormat, type ScheduleRecord, scheduleKeys } from '../jobs/schedule-record.js';
export { parseTimetable, type Timetable } from '../jobs/timetable.js';
export { isLockKey, Prefix, readPages } from '../keys/ranges.js';
export { hasLockHeader } from '../recipes/contenders.js';
export { afterReading } from './after-reading.js';
export { ByteQueue } from './byte-queue.js';
export type { Channel, ChannelRequest, Exchange, Receiver } from './channel.js';
export type * from './messages.js';
export * from './protobuf.js';
export * from './rpc.js';
export * from './schema.js';
