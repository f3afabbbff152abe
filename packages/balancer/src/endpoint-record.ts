/** State that the health policy keeps for each endpoint. */
import type { Slot } from './slot.js';

/** State of one endpoint. */
export class EndpointRecord {
  /** Slot of the endpoint in the balancer. */
  readonly slot: Slot;
  /** Id of the endpoint. */
  readonly id: string;
  /** Whether the caller has marked the endpoint as unhealthy. */
  isMarkedUnhealthy = false;
  /** Time of the ejection; `undefined` while the endpoint is not ejected. */
  ejectedAtMs: number | undefined;
  /** Number of recent ejections. The duration of an ejection grows in proportion to this number. */
  ejections = 0;
  /** Whether the endpoint has returned from an ejection and no request has succeeded since. */
  isOnTrial = false;
  /** Requests in flight that were sent during the trial. */
  trialInFlight = 0;
  /** Time at which slow start began; `undefined` while the endpoint has its full weight. */
  startedAtMs: number | undefined;
  /** Failures in a row. */
  failuresInARow = 0;
  /** Successful requests in the current interval. */
  successes = 0;
  /** Failed requests in the current interval. */
  failures = 0;
  /** Success rate in the latest interval that had requests. */
  latestRate: number | undefined;

  constructor(slot: Slot, id: string) {
    this.slot = slot;
    this.id = id;
  }

  /** Whether the endpoint may be picked, regardless of its requests in flight. */
  get isFit(): boolean {
    return !this.isMarkedUnhealthy && this.ejectedAtMs === undefined;
  }

  /** Ends the current interval: stores its success rate and resets its counters. */
  closeInterval(): void {
    const requests = this.successes + this.failures;
    if (requests > 0) this.latestRate = this.successes / requests;
    this.successes = 0;
    this.failures = 0;
  }
}
