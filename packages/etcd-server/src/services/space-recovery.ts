/** Implements the setting `autoDisarm`: clears the alarm `NOSPACE` automatically when there is space again. */
import type { Backend } from './backend.js';

const intervalMs = 500;

/** Returns a tick function that clears `NOSPACE` when there is space again. It may compact the store to make space. */
export function spaceRecovery(backend: Backend): (nowMs: number) => void {
  let nextMs = 0;
  return (nowMs) => {
    const { machine, kv } = backend;
    if (machine.alarms.length === 0 || kv.isCorrupt) return;
    kv.node.stayAwake();
    if (nowMs < nextMs || !kv.node.status().isReady) return;
    nextMs = Number.POSITIVE_INFINITY;
    // After a failure, a later tick tries again.
    const resume = (): void => {
      nextMs = nowMs + intervalMs;
    };
    recover(backend).then(resume, resume);
  };
}

async function recover(backend: Backend): Promise<void> {
  const { machine, members, settings } = backend;
  const { node } = backend.kv;
  // Deleted values take space until the history is discarded.
  if (node.isLeader && machine.historyBytes > 0 && Number.isFinite(machine.historyLimit))
    await backend.compact();
  // Keep the alarm until there is room for the refused write, because its retry would raise the alarm again.
  // Half of the quota always counts as enough room.
  const roomBytes = Math.max(backend.refusedBytes, settings.quotaBytes / 100);
  if (backend.exceedsQuota(Math.min(roomBytes, settings.quotaBytes / 2))) return;
  if (settings.memoryAlarm && node.platform.memory?.shortage()?.isExhausted) return;
  await backend.setAlarm('NOSPACE', false);
  if (!node.isLeader) return;
  // Each member clears its own alarm, because only that member knows its quota and memory. Members that are down or
  // were removed cannot do so, so the leader clears their alarms.
  const { connected, engine } = node.status();
  const running = engine.membership.members.filter(({ id }) => id === node.id || connected.includes(id));
  for (const { member } of machine.alarms)
    if (!running.some(({ id }) => members.idOf(id) === member))
      await backend.setAlarm('NOSPACE', false, member);
}
