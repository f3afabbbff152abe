/** Sends heartbeats on a connection, and detects a silent peer. */
import type { Clock } from '@synod/core';

/** A peer is considered dead after this many heartbeat periods in which nothing was received from it. */
export const silentPeriodsMax = 3;
/**
 * Regular two-way traffic restarts the heartbeat timer. The restarted timer runs longer by this fraction of a period, so that
 * it does not fire just because a frame that is sent once per period is slightly late.
 */
const jitterShare = 0.01;

/** The interface between a heartbeat and its connection. */
export interface HeartbeatCallbacks {
  /** Returns the total number of bytes received from the peer. */
  bytesReceived(): number;
  /** Sends a heartbeat, unless other bytes are already being sent. */
  beat(): void;
  /** Called when the peer was silent for {@link silentPeriodsMax} periods. */
  onSilence(): void;
}

/**
 * Detects dead connections. Each side sends a heartbeat (a WebSocket ping) every period, and any received bytes count
 * as a sign of life, because a peer's heartbeats can be stuck behind a large frame. Heartbeats are not answered, so a
 * peer cannot make this side queue answers.
 *
 * The detector counts periods, not milliseconds: a pause of this process counts as only one period, however long it
 * was. Data that arrived during the pause is read before the next period ends, so a live peer is not declared dead.
 */
export function startHeartbeat(clock: Clock, ownMs: number, peerMs: number, callbacks: HeartbeatCallbacks) {
  // Send at the shorter of the two nodes' periods, which satisfies both. The silence timeout depends on `ownMs`.
  const periodMs = Math.max(1, Math.min(ownMs, peerMs));
  let bytesSeen = callbacks.bytesReceived();
  let silentPeriods = 0;
  let isStopped = false;
  let sentMs = Number.NEGATIVE_INFINITY;
  let startMs = clock.now();
  const endPeriod = (): void => {
    const bytes = callbacks.bytesReceived();
    silentPeriods = bytes === bytesSeen ? silentPeriods + 1 : 0;
    bytesSeen = bytes;
    if (silentPeriods * periodMs >= silentPeriodsMax * ownMs) return callbacks.onSilence();
    cancel = clock.after(periodMs, endPeriod);
    startMs = clock.now();
    // Skip the heartbeat if a frame was sent recently. `Math.abs` is needed because fake timers can set the clock back.
    if (Math.abs(startMs - sentMs) > periodMs / 3) callbacks.beat();
  };
  let cancel = clock.after(periodMs, endPeriod);
  return {
    /**
     * Records that a frame was sent, which can save work in two ways:
     *
     * - If the frame is sent in the last third of a period, the next heartbeat is skipped.
     * - In the second half of a period, the timer restarts, provided that the peer has also sent something in this
     *   period. With regular traffic in both directions, the timer therefore does not wake the process.
     */
    sent(): void {
      sentMs = clock.now();
      if (isStopped || sentMs - startMs < periodMs / 2 || callbacks.bytesReceived() === bytesSeen) return;
      startMs = sentMs;
      bytesSeen = callbacks.bytesReceived();
      silentPeriods = 0;
      cancel();
      cancel = clock.after(periodMs * (1 + jitterShare), endPeriod);
    },
    /** Stops the heartbeat. No callback is called afterwards. */
    stop(): void {
      isStopped = true;
      cancel();
    },
  };
}
