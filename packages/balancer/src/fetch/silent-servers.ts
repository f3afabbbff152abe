/**
 * Detects a server that hangs from the requests that were given up. A plain abort, or the cancellation of the slower of
 * two hedged attempts, does not show by itself that the server failed. It does if that keeps happening to one server
 * while the others answer, or for longer if they get no requests.
 */

/** Requests to one server that were given up since its last response. */
interface Silence {
  abandoned: number;
  /** Number of responses of all servers at the time of the first of these requests. */
  readonly answersBefore: number;
}

/** Number of abandoned requests in a row that are put down to chance. */
const abandonedMax = 2;
/** The same, if no other server has answered meanwhile. That may be only because no other server was picked. */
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
  abandoned(id: string, waitedMs: number): boolean {
    // A server that works would probably not have answered in this time either.
    if (waitedMs <= this.#latestLatencyMs) return false;
    const silence = this.#byId.get(id) ?? { abandoned: 0, answersBefore: this.#answers };
    this.#byId.set(id, silence);
    silence.abandoned++;
    if (this.#answers > silence.answersBefore) return silence.abandoned > abandonedMax;
    // If other servers are silent too, they may all be equally slow.
    return this.#byId.size === 1 && silence.abandoned > abandonedAloneMax;
  }

  /** Forgets the servers that have left the set. */
  keepOnly(ids: ReadonlySet<string>): void {
    for (const id of this.#byId.keys()) if (!ids.has(id)) this.#byId.delete(id);
  }
}
