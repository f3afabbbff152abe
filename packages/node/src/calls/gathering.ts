/**
 * Decides whether the leader's next round of writes waits for the callers of the last one.
 *
 * A caller that has got its answer often sends its next write at once. If the next round began immediately, that write
 * would miss it, and the callers would stay split into small groups, each with a round of its own. Waiting helps only
 * such callers, and would delay all others. So the leader waits only while its rounds show both signs of them:
 * - **They came back.** Soon after the previous round, at least half of its callers sent another write.
 * - **They waited.** No write arrived in the last part of this round. Steady traffic has no such pause.
 *
 * Irregular traffic can show both signs by chance. Its next rounds then do not, and the leader stops waiting. After
 * each such mistake, it ignores the signs for twice as long.
 */

/** A smaller round is not worth a wait. */
const roundMin = 4;
/** This many writes make a round that is large enough. Waiting for more would leave the nodes idle. */
const gatheredMax = 64;
/** The share of the callers for which a round waits. It is below 1, so that a few slow ones delay nobody. */
const awaitedShare = 3 / 4;
/** The share of the awaited callers that counts as having come back. */
const returnedShare = 2 / 3;
/** The silence at the end of a round must last this share of the round, and this many mean gaps between two writes. */
const silence = { share: 1 / 3, gaps: 2 };
/** Longest wait, in durations of the last round. An answer and the next write may both pass through a follower. */
const waitRounds = 3;
/** Longest wait in milliseconds, however slow the rounds are. */
const waitMsMax = 50;
/** A round with both signs raises the credit by 1, and any other lowers it. The leader waits while it has credit. */
const credit = { first: 4, max: 12 };
/** Number of rounds in which the signs are ignored when the credit is used up. */
const pause = { min: 4, max: 512 };
/** After a small round there is no wait, and no number of writes counts as callers that came back. */
const noCallers = { count: Number.POSITIVE_INFINITY, untilMs: 0 };

/** Writes that were in flight together. */
export interface Round {
  readonly size: number;
  readonly startMs: number;
}

/** The rule for one leader. It reads no clock: each method that needs the time is told it. */
export class Gathering {
  /** The writes that are awaited from the callers of the last round: how many, until when, and how many have come. */
  #awaited = noCallers;
  #returned = 0;
  #lastArrivalMs = 0;
  #lastAnswerMs = 0;
  #credit = 0;
  #pauseLeft = 0;
  #nextPause = pause.min;

  /** Counts writes that have arrived. */
  arrived(count: number, nowMs: number): void {
    if (nowMs <= this.#awaited.untilMs) this.#returned += count;
    this.#lastArrivalMs = nowMs;
  }

  /**
   * Counts a round that has been answered.
   *
   * @param waiting - Number of writes that wait for the next round already.
   */
  answered({ size, startMs }: Round, waiting: number, nowMs: number): void {
    const durationMs = nowMs - startMs;
    const cameBack = this.#returned >= returnedShare * this.#awaited.count;
    const gapMs = (nowMs - this.#lastAnswerMs) / size;
    const silenceMsMin = Math.max(silence.share * durationMs, silence.gaps * gapMs);
    const haveWaited = nowMs - this.#lastArrivalMs >= silenceMsMin;
    // Nobody was awaited if enough writes were waiting, so such a round says nothing about the callers.
    if (this.#awaited.count > 0) this.#judge(size >= roundMin && cameBack && haveWaited);
    const count = Math.min(awaitedShare * size, gatheredMax - waiting);
    const untilMs = nowMs + Math.min(waitRounds * durationMs, waitMsMax);
    this.#awaited = size < roundMin ? noCallers : { count, untilMs };
    this.#returned = 0;
    this.#lastAnswerMs = nowMs;
  }

  /** Returns the longest time for which the next round should still wait, in milliseconds, or 0. */
  waitMs(nowMs: number): number {
    const { count, untilMs } = this.#awaited;
    return this.#credit > 0 && this.#returned < count ? Math.max(0, untilMs - nowMs) : 0;
  }

  #judge(hasSigns: boolean): void {
    if (this.#pauseLeft > 0) this.#pauseLeft--;
    else if (hasSigns) {
      this.#credit = this.#credit === 0 ? credit.first : Math.min(this.#credit + 1, credit.max);
      if (this.#credit === credit.max) this.#nextPause = pause.min;
    } else if (this.#credit > 0 && --this.#credit === 0) {
      this.#pauseLeft = this.#nextPause;
      this.#nextPause = Math.min(2 * this.#nextPause, pause.max);
    }
  }
}
