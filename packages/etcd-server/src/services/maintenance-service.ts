/** The service `Maintenance`: status, alarms, hashes, snapshots, leadership transfer and downgrade. */
import { isSynodError } from '@synod/core';
import { type Call, type EtcdServices, RpcError, status, type Wire } from '@synod/etcd-client/internal/wire';
import { anyUser, rootOnly } from '../auth/access-control.js';
import type { OpenCall } from '../auth/open-calls.js';
import { accessWithdrawn, etcdError } from '../errors.js';
import { encodeControl, type KvStateMachine } from '../kv/index.js';
import { isAtLeast } from '../settings.js';
import { createEtcdSnapshot } from '../snapshot/etcd-snapshot.js';
import type { Backend } from './backend.js';
import { clusterVersionOf, downgrade, downgradeTargetOf } from './downgrade.js';

// Indexed by the numeric values of etcd's enums.
const alarmTypes = [undefined, 'NOSPACE', 'CORRUPT'] as const;
const alarmActions = ['get', 'activate', 'deactivate'] as const;
/** etcd reports sizes in whole pages, and never 0. */
const pageBytes = 4096;
/** Maximum number of alarms. Every write scans the list, and clients can add an alarm for any member id they invent. */
const alarmsMax = 256;

/** Creates the handlers. */
export function maintenanceService(backend: Backend): EtcdServices['Maintenance'] {
  const { machine, access, members } = backend;
  const { node } = backend.kv;
  const alarmChanges = { inFlight: 0 };
  return {
    async Status(_, call) {
      await access.authorize(call, rootOnly);
      return statusOf(backend);
    },
    Alarm: async (request, call) => ({
      alarms: await alarm(backend, request, call, alarmChanges),
      header: backend.header(),
    }),
    async Defragment(_, call) {
      await access.authorize(call, rootOnly);
      while (machine.reclaim()) await backend.scheduler.wait();
      return {};
    },
    async Hash(_, call) {
      await access.authorize(call, rootOnly);
      return { header: backend.header(), hash: machine.hashAt() };
    },
    async HashKV({ revision }, call) {
      await access.authorize(call, rootOnly);
      return {
        header: backend.header(),
        hash: machine.hashAt(Math.max(0, revision)),
        compactRevision: machine.compactRevision || -1,
        hashRevision: revision > 0 ? revision : machine.revision,
      };
    },
    Snapshot: snapshotHandler(
      machine,
      (call) => beforeSnapshot(backend, call),
      (call, end) => backend.openCalls.follow(call, rootOnly, end),
    ),
    Downgrade: (request, call) => downgrade(backend, request, call),
    async MoveLeader({ targetID }, call) {
      await access.authorize(call, rootOnly);
      if (!node.isLeader) throw etcdError('notLeader');
      await backend.beforeRead(call, rootOnly);
      const target = node.status().engine.membership.members.find(({ id }) => members.idOf(id) === targetID);
      if (target?.role !== 'voter') throw etcdError('badLeaderTransferee');
      if (target.id !== node.id && (await node.transferLeadership(target.id)) !== target.id)
        throw new RpcError(status.unavailable, 'etcdserver: leader changed');
      return {};
    },
  };
}

function statusOf(backend: Backend): Wire<'StatusResponse'> {
  const { machine, members, kv, settings } = backend;
  const { engine, appliedIndex } = kv.node.status();
  const dbSize = Math.max(1, Math.ceil(machine.stats().totalBytes / pageBytes)) * pageBytes;
  const alarms = machine.alarms.map(({ member, type }) => `memberID:${member} alarm:${type} `);
  const targetVersion = downgradeTargetOf(backend) ?? '';
  return {
    header: backend.header(),
    version: settings.reportedVersion,
    dbSize,
    dbSizeInUse: dbSize,
    leader: engine.leader === undefined ? 0n : members.idOf(engine.leader),
    raftIndex: engine.commitIndex,
    raftTerm: engine.term,
    raftAppliedIndex: appliedIndex,
    errors: engine.leader === undefined ? [etcdError('noLeader').message, ...alarms] : alarms,
    isLearner: members.isLearner,
    ...(isAtLeast(settings.reportedVersion, 6) && {
      storageVersion: clusterVersionOf(backend),
      dbSizeQuota: settings.quotaBytes,
      downgradeInfo: { enabled: targetVersion !== '', targetVersion },
    }),
  };
}

/** Lists, activates or deactivates alarms. Returns those that were listed or changed. */
async function alarm(
  backend: Backend,
  request: Wire<'AlarmRequest'>,
  call: Call,
  changes: { inFlight: number },
): Promise<readonly Wire<'AlarmMember'>[]> {
  const { memberID } = request;
  const action = alarmActions[request.action];
  const type = alarmTypes[request.alarm];
  await backend.beforeRead(call, action === 'get' ? anyUser : rootOnly);
  const active = backend.machine.alarms.filter((each) => type === undefined || each.type === type);
  if (action === 'get')
    return active.map((each) => ({ memberID: each.member, alarm: alarmTypes.indexOf(each.type) }));
  if (action === undefined || type === undefined) return [];
  if (action === 'deactivate' && !active.some(({ member }) => member === memberID)) return [];
  if (action === 'activate' && backend.machine.alarms.length + changes.inFlight >= alarmsMax)
    throw etcdError('requestTooManyRequests');
  const command = encodeControl({
    type: 'setAlarm',
    alarm: { member: memberID, type },
    active: action === 'activate',
  });
  changes.inFlight++;
  await backend.write(call, rootOnly, () => command, 'frees').finally(() => changes.inFlight--);
  return [{ memberID, alarm: request.alarm }];
}

/** Unlike in etcd, a snapshot waits for a read barrier, so that it contains every acknowledged write. */
async function beforeSnapshot(backend: Backend, call: Call): Promise<void> {
  await backend.beforeRead(call, rootOnly).catch((error: unknown) => {
    if (!isSynodError(error) || !['NO_LEADER', 'NOT_LEADER', 'TIMED_OUT'].includes(error.code)) throw error;
    const message =
      `BACKUP_INCOMPLETE: no majority has confirmed that this member has every acknowledged write (${error.message}). ` +
      'If the majority is lost for good, stop the members, and use "synod recover-quorum" or "synod backup --data"';
    // Not `unavailable`, which clients retry without showing the message.
    throw new RpcError(status.failedPrecondition, message, error);
  });
}

/** The storage version of the files that are written. etcd 3.5 and 3.6 both restore them. */
const snapshotVersion = '3.5.0';
const blobBytes = 32 * 1024;
/**
 * Maximum number of concurrent snapshots. Each one takes CPU time, and holds its key versions in memory even if a
 * compaction discards them meanwhile.
 */
const snapshotsMax = 4;
const stallMs = 60_000;

/**
 * Returns the handler of `Snapshot`.
 *
 * @param authorize - Rejects if the caller may not read all data.
 * @param follow - Calls `end` if the caller loses that right.
 */
export function snapshotHandler(
  machine: KvStateMachine,
  authorize: (call: Call) => unknown,
  follow?: (call: Call, end: () => void) => OpenCall,
): EtcdServices['Maintenance']['Snapshot'] {
  const running = new Set<Call>();
  return (sink, call) => {
    let resume = (): void => {};
    let access: OpenCall | undefined;
    const drained = async (): Promise<void> => {
      call.signal.throwIfAborted();
      const stalled = () =>
        sink.end(new RpcError(status.deadlineExceeded, `the client has read nothing for ${stallMs} ms`));
      const timer = setTimeout(stalled, stallMs);
      await new Promise<void>((resolve) => {
        resume = resolve;
      });
      clearTimeout(timer);
    };
    return {
      async onMessage() {
        await authorize(call);
        call.signal.throwIfAborted();
        if (running.size >= snapshotsMax)
          throw new RpcError(status.resourceExhausted, 'etcdserver: too many requests');
        running.add(call);
        access = follow?.(call, () => sink.end(accessWithdrawn));
        const { bytes, chunks } = await createEtcdSnapshot(machine, call.signal);
        let remainingBytes = bytes;
        for await (const chunk of chunks) {
          if (access?.isAllowed() === false) return;
          for (let offset = 0; offset < chunk.length; offset += blobBytes) {
            const blob = chunk.subarray(offset, offset + blobBytes);
            remainingBytes = Math.max(0, remainingBytes - blob.length);
            if (!sink.write({ blob, remainingBytes, version: snapshotVersion })) await drained();
          }
        }
        sink.end();
      },
      onDrain: () => resume(),
      onClose() {
        running.delete(call);
        access?.release();
        resume();
      },
    };
  };
}
