/** Events and status of a phi-accrual detector. */
import type { IntervalStatistics } from './suspicion-level.js';

/** A peer became suspected or trusted. Times are in milliseconds on the detector's monotonic clock. */
export type PhiEvent =
  /** A trusted peer became suspected. */
  | {
      readonly type: 'suspected';
      readonly peer: string;
      /** Time of the detection. */
      readonly atMs: number;
      /** The suspicion level. */
      readonly phi: number;
      /** Time without a heartbeat, excluding pauses of this process. */
      readonly silenceMs: number;
      /** Statistics of its heartbeat intervals. */
      readonly intervals: IntervalStatistics;
      /** Human-readable reason, for logs. */
      readonly reason: string;
    }
  /** A suspected peer is trusted again. */
  | {
      readonly type: 'restored';
      readonly peer: string;
      /** Time of the event. */
      readonly atMs: number;
      /** Duration of the suspicion. */
      readonly suspectedForMs: number;
      /** Human-readable reason, for logs. */
      readonly reason: string;
    };

/** Status of a peer. */
export interface PhiPeerStatus {
  /** Its name. */
  readonly peer: string;
  /** Whether it is suspected, according to the last evaluation. */
  readonly suspected: boolean;
  /** The current suspicion level. */
  readonly phi: number;
  /** Time without a heartbeat, excluding pauses of this process. */
  readonly silenceMs: number;
  /** Statistics of its heartbeat intervals. */
  readonly intervals: IntervalStatistics;
  /** Number of received heartbeats. */
  readonly heartbeats: number;
  /** Number of times that the peer became suspected. */
  readonly suspicions: number;
}
