/**
 * Recognizes a URL that fails even on healthy servers, such as a report that always times out, so that its failures do
 * not get those servers ejected. A server with a low weight is most at risk, because retries of that URL can make up
 * most of its traffic.
 */

/** Method and path of a request. The path may have a query. */
export interface RequestLine {
  readonly method: string;
  readonly path: string;
}

/** Number of failing URLs that are remembered. */
const urlsMax = 200;
/** How long a server counts as working after it has answered a request. */
const worksMs = 30_000;

/** Decides whether to blame a failure on the URL instead of the server. */
export class BadUrls {
  /** For each URL that has not been answered since it failed: the time of its first failure on each server. */
  readonly #failures = new Map<string, Map<string, number>>();
  /** Time of each server's latest answer. */
  readonly #answeredAtMs = new Map<string, number>();

  /** Records an answer that is not a failure. */
  answered(id: string, request: RequestLine, nowMs: number): void {
    if (this.#failures.size === 0) return;
    for (const url of urlsOf(request)) this.#failures.delete(url);
    this.#answeredAtMs.set(id, nowMs);
  }

  /**
   * Records a failure, and returns whether the URL is to blame. That is the case if the URL has also failed on another
   * server that is known to work. That server must have answered a different URL after the failure, and the answer must
   * be less than `worksMs` old.
   */
  failed(id: string, request: RequestLine, nowMs: number): boolean {
    const verdicts = urlsOf(request).map((url) => this.#failedAt(url, id, nowMs));
    return verdicts.includes(true);
  }

  #failedAt(url: string, id: string, nowMs: number): boolean {
    const failures = this.#failures.get(url) ?? new Map<string, number>();
    if (!failures.has(id)) failures.set(id, nowMs);
    this.#failures.delete(url);
    this.#failures.set(url, failures);
    const [oldest = url] = this.#failures.keys();
    if (this.#failures.size > urlsMax) this.#failures.delete(oldest);
    return [...failures].some(([other, failedAtMs]) => {
      const answeredAtMs = this.#answeredAtMs.get(other) ?? failedAtMs;
      return other !== id && answeredAtMs > failedAtMs && Math.abs(nowMs - answeredAtMs) < worksMs;
    });
  }

  /** Forgets the servers that have left the set. */
  keepOnly(ids: ReadonlySet<string>): void {
    for (const byId of [this.#answeredAtMs, ...this.#failures.values()])
      for (const id of byId.keys()) if (!ids.has(id)) byId.delete(id);
  }
}

/**
 * Returns the two keys under which a request is tracked, such as `GET /a?x=1` and `GET /a?*`, because a path can fail
 * for one query or for all queries.
 */
function urlsOf({ method, path }: RequestLine): readonly string[] {
  const url = `${method} ${path}`;
  return [url, url.replace(/\?.*|$/, '?*')];
}
