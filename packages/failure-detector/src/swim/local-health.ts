/**
 * Local health score (Lifeguard §IV-A): an estimate of how slow this member itself is. When an answer is missing, the
 * fault may lie with this member and not with the probed one. The higher the score, the more slowly this member probes
 * and the longer it waits for answers.
 */
import type { SwimEvent } from './swim-events.js';

/** The local health score of this member. */
export class LocalHealth {
  readonly #most: number;
  readonly #events: SwimEvent[];
  #score = 0;

  /**
   * @param most - Maximum score; 0 turns the score off.
   * @param events - List to which events about changes are added.
   */
  constructor(most: number, events: SwimEvent[]) {
    this.#most = most;
    this.#events = events;
  }

  /** The score; 0 is healthy. */
  get score(): number {
    return this.#score;
  }

  /**
   * Returns a waiting time, scaled by the score.
   *
   * @param ms - Waiting time of a healthy member, in milliseconds.
   */
  stretch(ms: number): number {
    return ms * (this.#score + 1);
  }

  /**
   * Changes the score. Points are added when this member seems slow, and subtracted when it seems healthy.
   *
   * @param points - Change of the score.
   * @param reason - Human-readable reason, for logs.
   */
  change(points: number, reason: string): void {
    const score = Math.min(this.#most, Math.max(0, this.#score + points));
    if (score === this.#score) return;
    this.#score = score;
    this.#events.push({ type: 'healthChanged', score, reason });
  }
}
