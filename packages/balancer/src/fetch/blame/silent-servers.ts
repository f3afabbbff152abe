/**
 * Detects a hanging server by counting abandoned requests, such as those that the caller aborted, or the slower of two
 * hedged attempts. One abandoned request does not show that the server has failed. Several in a row count as failures
 * if other servers answer in the meantime. If the other servers get no requests, a longer series is required.
 * Requests with the same key all go to one server, so a caller could otherwise get it ejected alone. They count once.
 */

/** A request that was given up. Times are in milliseconds. */
export interface Abandoned {
  /** Id of its server. */
  readonly id: string;
  readonly key?: string | undefined;
  readonly waitedMs: number;
  readonly nowMs: number;
  /** How long the server must have kept requests waiting since its last response, before this one can count. Default 0. */
  readonly patienceMs?: number | undefined;
}

/** Requests to one server that were given up since its last response. */
interface Silence {
  abandoned: number;
  /** Keys of the first of these requests. */
  readonly keys: string[];
  /** Total number of responses from all servers at the time when the first of these requests was abandoned. */
  readonly answersBefore: number;
  /** Time during which at least one of these requests was waiting, in milliseconds. */
  waitedMs: number;
  /**
   * With a patience, only requests that began after this time can count. Earlier ones, such as long polls, may have
   * made the server look so busy that it got nothing else to answer.
   */
  readonly retestedFromMs: number;
}

/** Number of abandoned requests in a row that are tolerated before they count as failures. */
const abandonedMax = 2;
/** Replaces `abandonedMax` if no other server has answered meanwhile, for example because none was picked. */
const abandonedAloneMax = 5;

/** Decides whether an abandoned request counts as a failure of its server. */
export class SilentServers {
  readonly #byId = new Map<string, Silence>();
  /** For each server, the time of its latest response or abandoned request. */
  readonly #latestAtMs = new Map<string, number>();
  #answers = 0;
  #latestLatencyMs = 0;

  /** Records a response, whose status line arrived after `latencyMs`. */
  answered(id: string, latencyMs: number, nowMs: number): void {
    this.#latestAtMs.set(id, nowMs);
    this.#byId.delete(id);
    this.#answers++;
    this.#latestLatencyMs = latencyMs;
  }

  /** Records a request that was given up, and returns whether it counts as a failure. */
  abandoned({ id, key, waitedMs, nowMs, patienceMs = 0 }: Abandoned): boolean {
    // Ignore a request that was abandoned so early that even a healthy server would probably not have answered.
    if (waitedMs <= this.#latestLatencyMs) return false;
    // Requests that waited at the same time add that time once, and the time before a response adds nothing.
    const sinceLatestMs = nowMs - (this.#latestAtMs.get(id) ?? Number.NEGATIVE_INFINITY);
    const addedMs = Math.max(0, Math.min(waitedMs, sinceLatestMs));
    const retestedFromMs = Math.min(nowMs, nowMs - addedMs + patienceMs);
    const silence = this.#byId.get(id) ?? {
      abandoned: 0,
      keys: [],
      answersBefore: this.#answers,
      waitedMs: 0,
      retestedFromMs,
    };
    this.#byId.set(id, silence);
    silence.waitedMs += addedMs;
    this.#latestAtMs.set(id, nowMs);
    if (key !== undefined && silence.keys.includes(key)) return false;
    if (key !== undefined && silence.keys.length <= abandonedAloneMax) silence.keys.push(key);
    silence.abandoned++;
    if (patienceMs > 0 && (silence.waitedMs < patienceMs || nowMs - waitedMs < silence.retestedFromMs))
      return false;
    if (this.#answers > silence.answersBefore) return silence.abandoned > abandonedMax;
    // If other servers are silent too, they may all be equally slow, so the request does not count as a failure.
    return this.#byId.size === 1 && silence.abandoned > abandonedAloneMax;
  }

  /** Forgets the servers that have left the set. */
  keepOnly(ids: ReadonlySet<string>): void {
    for (const byId of [this.#byId, this.#latestAtMs])
      for (const id of byId.keys()) if (!ids.has(id)) byId.delete(id);
  }
}
