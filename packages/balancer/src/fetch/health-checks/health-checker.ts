/** Checks the servers of `balancedFetch` on a timer. Those that fail can be "marked", which takes them out of use. */
import { type Clock, InvalidArgumentError } from '@synod/core';
import { afterCallTimeout, describeValue, timerDelayMs } from '@synod/core/toolkit';
import { ActiveChecks } from '../../health/active-checks.js';
import { EndpointHealth } from '../../health/endpoint-health.js';
import type { Balancing } from '../balancing/balancing.js';
import type { ServerEndpoint } from '../servers/server.js';
import type { HealthCheckOptions } from '../settings.js';
import { type CheckFailure, type HealthCheckSettings, sendCheck, settleHealthCheck } from './health-check.js';

/** What the checks know about one server. */
interface CheckedServer {
  endpoint: ServerEndpoint;
  /** Whether its latest check has passed. */
  hasPassed: boolean;
  /** Why its latest check has failed. */
  failure: CheckFailure | undefined;
  /** Whether the checks keep it out of use. */
  isMarked: boolean;
  /** Ends its check in flight, without a result. */
  cancel: (() => void) | undefined;
}

/** A clock whose timers keep no process alive. */
const backgroundClock: Clock = {
  now: () => performance.now(),
  after(delayMs, callback) {
    const timer = setTimeout(callback, timerDelayMs(delayMs));
    // In a browser, a timer is a number.
    timer.unref?.();
    return () => clearTimeout(timer);
  },
};

/** Sends the checks that `ActiveChecks` schedules, and passes their results to `EndpointHealth`. */
export class HealthChecker {
  readonly #settings: HealthCheckSettings;
  readonly #balancing: Balancing & { readonly fetch: typeof fetch };
  readonly #health: EndpointHealth;
  readonly #schedule: ActiveChecks;
  /** The checked servers, by endpoint id. */
  readonly #servers = new Map<string, CheckedServer>();
  /** The healthy servers whose weight is not 0. */
  readonly #usable = new Set<CheckedServer>();
  /** The usable servers that have passed their latest check. */
  readonly #passing = new Set<CheckedServer>();
  #stopTimer: (() => void) | undefined;

  /**
   * Starts the checks. They follow the servers of the balancer until {@link close}.
   *
   * @throws InvalidArgumentError when an option is not valid, or the health policy is no `EndpointHealth`.
   */
  constructor(options: HealthCheckOptions, balancing: Balancing & { readonly fetch: typeof fetch }) {
    const { health, servers } = balancing;
    this.#settings = settleHealthCheck(options);
    if (!(health instanceof EndpointHealth))
      throw new InvalidArgumentError(
        `health is ${describeValue(health)}, but healthCheck needs an EndpointHealth: pass one, or leave out health`,
      );
    this.#balancing = balancing;
    this.#health = health;
    this.#schedule = new ActiveChecks(this.#settings.schedule);
    servers.onChange = (endpoints) => this.#follow(endpoints);
    this.#follow(balancing.balancer.status().map(({ endpoint }) => endpoint));
  }

  /** Stops the checks, cancels those in flight, and unmarks all servers. */
  close(): void {
    const ids = [...this.#servers.keys()];
    this.#balancing.servers.onChange = undefined;
    this.#follow([]);
    for (const id of ids) this.#health.reportCheck(id, undefined, false);
  }

  #follow(endpoints: readonly ServerEndpoint[]): void {
    const ids = new Set(endpoints.map(({ id }) => id));
    for (const [id, server] of this.#servers) {
      if (ids.has(id)) continue;
      this.#servers.delete(id);
      this.#balancing.passingChecks.delete(id);
      server.cancel?.();
    }
    for (const endpoint of endpoints) {
      const known = this.#servers.get(endpoint.id);
      const unchecked = {
        endpoint,
        hasPassed: false,
        failure: undefined,
        isMarked: false,
        cancel: undefined,
      };
      if (known === undefined) this.#servers.set(endpoint.id, unchecked);
      else known.endpoint = endpoint;
    }
    this.#schedule.update([...ids], backgroundClock.now());
    this.#setTimer();
    this.#usable.clear();
    this.#passing.clear();
    for (const server of this.#servers.values()) this.#sort(server);
    this.#updateMarks(this.#servers.values());
  }

  #setTimer(): void {
    this.#stopTimer?.();
    const dueMs = this.#schedule.nextDueMs;
    if (dueMs === undefined) return;
    this.#stopTimer = backgroundClock.after(dueMs - backgroundClock.now(), () => this.#startDueChecks(dueMs));
  }

  #startDueChecks(dueMs: number): void {
    const { servers, runGuarded } = this.#balancing;
    runGuarded(() => void servers.prepare(false));
    // Pass at least `dueMs`, because a timer can fire slightly early.
    for (const id of this.#schedule.due(Math.max(dueMs, backgroundClock.now()))) {
      const server = this.#servers.get(id);
      if (server !== undefined) this.#startCheck(server);
    }
    this.#setTimer();
  }

  #startCheck(server: CheckedServer): void {
    const { request, schedule } = this.#settings;
    const controller = new AbortController();
    // Does not wait for the abort to take effect, because the caller's `fetch` may ignore the signal.
    const stopTimer = afterCallTimeout(backgroundClock, schedule.intervalMs, () => {
      controller.abort();
      this.#ended(server, { cause: 'timeout', isTimeout: true });
    });
    server.cancel = () => {
      stopTimer();
      controller.abort();
    };
    void sendCheck(server.endpoint, request, this.#balancing, controller.signal).then((failure) => {
      stopTimer();
      if (!controller.signal.aborted) this.#ended(server, failure);
    });
  }

  /** @param failure - `undefined` if the check has passed. */
  #ended(server: CheckedServer, failure: CheckFailure | undefined): void {
    const { balancer, servers, nowMs, runGuarded } = this.#balancing;
    const { id } = server.endpoint;
    const endsHang = server.failure?.isTimeout === true && failure === undefined;
    server.cancel = undefined;
    server.failure = failure;
    server.hasPassed = failure === undefined;
    this.#balancing.passingChecks[server.hasPassed ? 'add' : 'delete'](id);
    const verdict = this.#schedule.answered(id, server.hasPassed, backgroundClock.now());
    this.#setTimer();
    runGuarded(() => {
      // The balancer has no clock. Give it the time, for the marks below and to keep `status()` current while idle.
      balancer.advance(nowMs());
      if (!server.hasPassed) servers.failed(server.endpoint, nowMs());
    });
    // When a server recovers, stop counting its old requests as load, because they may hang forever. Unmarking a server
    // has the same effect, but this server may never have been marked: its hang may have been too short, or all servers
    // may have failed their checks together.
    if (endsHang || verdict === 'healthy') {
      balancer.outdateRequests(id);
      this.#health.restartTrial(id);
    }
    if (verdict !== undefined) this.#health.reportVerdict(id, verdict);
    // A listener may have removed the server meanwhile.
    if (this.#servers.get(id) !== server) return;
    this.#updateMarks(this.#sort(server) ? this.#servers.values() : [server]);
  }

  /** Files a server under `#usable` and `#passing`. Returns whether that can change the marks of other servers. */
  #sort(server: CheckedServer): boolean {
    const hadUsable = this.#usable.size > 0;
    const hadPassing = this.#passing.size > 0;
    const isUsable = this.#isHealthy(server) && !this.#balancing.balancer.isDrained(server.endpoint);
    this.#usable[isUsable ? 'add' : 'delete'](server);
    this.#passing[isUsable && server.hasPassed ? 'add' : 'delete'](server);
    return hadUsable !== this.#usable.size > 0 || hadPassing !== this.#passing.size > 0;
  }

  #isHealthy({ endpoint }: CheckedServer): boolean {
    return this.#schedule.isHealthy(endpoint.id) === true;
  }

  /**
   * Marks the unhealthy servers, unless all are unhealthy: checks that fail everywhere do not show which is better.
   * A healthy server with weight 0 does not count.
   *
   * It can take several checks in a row to make a server unhealthy or healthy. So servers change state one by one, even
   * if the cause is shared, such as a wrong `healthCheck.path`. All requests could then briefly go to the last server
   * to turn unhealthy, or to the first to recover. To prevent this, a new mark also depends on the latest checks: the
   * server must have failed its latest check, and a healthy server must have passed its own.
   */
  #updateMarks(servers: Iterable<CheckedServer>): void {
    for (const server of servers) {
      const { id } = server.endpoint;
      const isWorse = server.isMarked ? this.#usable.size > 0 : this.#passing.size > 0 && !server.hasPassed;
      const isMarked = isWorse && !this.#isHealthy(server);
      if (isMarked !== server.isMarked) this.#balancing.balancer.outdateRequests(id);
      server.isMarked = isMarked;
      this.#health.reportCheck(id, server.failure?.cause, server.isMarked);
    }
  }
}
