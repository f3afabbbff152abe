/**
 * Detects a hanging server by counting abandoned requests, such as those that the caller aborted, or the slower of two
 * hedged attempts. One abandoned request does not show that the server has failed. Several in a row count as failures
 * if other servers answer in the meantime. If the other servers get no requests, a longer series is required.
 * Requests with the same key all go to one server, so a caller could otherwise get it ejected alone. They count once.
 */

/** Requests to one server that were given up since its last response. */
interface Silence {
  abandoned: number;
  /** Keys of the first of these requests. */
  readonly keys: string[];
  /** Total number of responses from all servers at the time when the first of these requests was abandoned. */
  readonly answersBefore: number;
}

/** Number of abandoned requests in a row that are tolerated before they count as failures. */
const abandonedMax = 2;
/** Replaces `abandonedMax` if no other server has answered meanwhile, for example because none was picked. */
const abandonedAloneMax = 5;

/** Decides whether an abandoned request counts as a failure of its server. */
export class SilentServers {
  readonly #byId = new Map<string, Silence>();
  #answers = 0;
  #latestLatencyMs = 0;

  /** Records a response, whose status line arrived after `latencyMs`. */
  answered(id: string, latencyMs: number): void {
    this.#byId.delete(id);
    this.#answers++;
    this.#latestLatencyMs = latencyMs;
  }

  /** Records a request that was given up after `waitedMs`, and returns whether it counts as a failure. */
  abandoned(id: string, waitedMs: number, key?: string): boolean {
    // Ignore a request that was abandoned so early that even a healthy server would probably not have answered.
    if (waitedMs <= this.#latestLatencyMs) return false;
    const silence = this.#byId.get(id) ?? { abandoned: 0, keys: [], answersBefore: this.#answers };
    this.#byId.set(id, silence);
    if (key !== undefined && silence.keys.includes(key)) return false;
    if (key !== undefined && silence.keys.length <= abandonedAloneMax) silence.keys.push(key);
    silence.abandoned++;
    if (this.#answers > silence.answersBefore) return silence.abandoned > abandonedMax;
    // If other servers are silent too, they may all be equally slow, so the request does not count as a failure.
    return this.#byId.size === 1 && silence.abandoned > abandonedAloneMax;
  }

  /** Forgets the servers that have left the set. */
  keepOnly(ids: ReadonlySet<string>): void {
    for (const id of this.#byId.keys()) if (!ids.has(id)) this.#byId.delete(id);
  }
}
