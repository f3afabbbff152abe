/** Settings of {@link EndpointHealth}, their defaults and their validation. */
import { parseChoice, parseFunction, parseInteger, parseKnown, parseNumber } from '@synod/core/toolkit';
import { checkTime } from '../value-checks.js';
import type { SuccessRateOptions, SuccessRateSettings } from './outlier-arithmetic.js';
import { type SlowStartOptions, settleSlowStart } from './slow-start.js';

/** Settings of outlier ejection. The rules follow Envoy's outlier detection and gRPC's proposal A50. */
export interface EjectionOptions {
  /** Failures in a row after which an endpoint is ejected immediately; `false` to disable this rule. Default 5. */
  readonly consecutiveFailures?: number | false | undefined;
  /**
   * Ejects endpoints whose success rate is far below the mean; `false` to disable this rule. Default: more than 1.9
   * standard deviations below the mean, provided that at least 5 endpoints had 100 requests each in the interval.
   */
  readonly successRate?: SuccessRateOptions | false | undefined;
  /**
   * Interval, in milliseconds, at which success rates are evaluated. It also sets how fast past ejections are
   * forgotten: repeated ejections of an endpoint get longer. Once the endpoint has recovered, each interval without a
   * failure roughly halves the length of its next ejection, down to `ejectionMs`. Default 10,000.
   */
  readonly intervalMs?: number | undefined;
  /**
   * Duration of the first ejection, in milliseconds. Each further one lasts twice as long as the previous one, but
   * grows by at most 30 times this value. Default 1,000.
   */
  readonly ejectionMs?: number | undefined;
  /**
   * Maximum duration of an ejection, in milliseconds; at least `ejectionMs`. After this long without an ejection, the
   * next one is halved in every interval, even if some requests fail. Default 300,000.
   */
  readonly ejectionMsMax?: number | undefined;
  /**
   * Limit on the fraction of ejected endpoints, from 0 to 1. Once it is reached, no more are ejected. With any value
   * above 0, one endpoint can always be ejected. Default 1: no limit, because a limit keeps dead endpoints in use, and
   * ejected endpoints remain available as a last resort.
   */
  readonly ejectedShareMax?: number | undefined;
}

/** Settings of {@link EndpointHealth}. */
export interface EndpointHealthOptions {
  /** Outlier ejection. Default: enabled with its defaults. `false` disables it. */
  readonly ejection?: EjectionOptions | false | undefined;
  /**
   * Maximum number of concurrent requests to an endpoint that has returned from an ejection. The limit applies until
   * one of these trial requests succeeds. If a request fails first, the endpoint is ejected again. A positive integer,
   * or `false` to skip this trial period. Default 1.
   */
  readonly trialRequests?: number | false | undefined;
  /**
   * Maximum number of requests in flight to one endpoint. An endpoint at this limit is not picked. A positive
   * integer. Default: no limit.
   */
  readonly inFlightMax?: number | undefined;
  /**
   * Slow start for endpoints that are added after the initial set, or that become healthy again. Default: they get
   * their full weight immediately.
   */
  readonly slowStart?: SlowStartOptions | undefined;
  /**
   * Panic mode starts when the fraction of healthy endpoints falls below this value, from 0 to 1. At that point either
   * the health information is wrong, or the remaining endpoints would fail under the whole load.
   *
   * Panic mode is off unless you set this option or `whenInPanic`. If you set only `whenInPanic`, this option defaults
   * to 0.5, as in Envoy.
   *
   * Endpoints that are marked unhealthy normally serve as a last resort. Setting either option turns that off, so that
   * they can be picked only in panic mode. To never pick them, set `panicShare: 0`.
   */
  readonly panicShare?: number | undefined;
  /** What to do in panic mode. `useAll` (default) treats all endpoints as healthy, and `useNone` picks no endpoint. */
  readonly whenInPanic?: 'useAll' | 'useNone' | undefined;
  /**
   * Called for each health event, synchronously within the call that caused the event. If the listener throws, the call
   * continues, and the first exception becomes a process warning.
   */
  readonly onEvent?: ((event: HealthEvent) => void) | undefined;
}

/** Change of the health of an endpoint or of the whole set. */
export type HealthEvent =
  | {
      readonly type: 'ejected';
      readonly id: string;
      readonly nowMs: number;
      /** Rule that caused the ejection. */
      readonly reason: 'consecutiveFailures' | 'successRate' | 'trialFailed';
      /** Duration in milliseconds. The endpoint returns at the first pick after this time, at the latest. */
      readonly forMs: number;
    }
  | { readonly type: 'returned'; readonly id: string; readonly nowMs: number }
  | { readonly type: 'marked'; readonly id: string; readonly nowMs: number; readonly healthy: boolean }
  | {
      readonly type: 'panic';
      readonly nowMs: number;
      /** Whether panic mode started (`true`) or ended (`false`). */
      readonly begins: boolean;
      /** Number of endpoints that are neither ejected nor marked unhealthy. */
      readonly fit: number;
      /** Number of endpoints in the set. */
      readonly all: number;
    };

/** Settings of health with the defaults filled in. */
export type HealthSettings = Readonly<ReturnType<typeof settleHealth>>;

/**
 * Fills in the defaults.
 *
 * @throws InvalidArgumentError that names the first option that is out of range.
 */
export function settleHealth(options: EndpointHealthOptions) {
  parseKnown(options, 'options', [
    'ejection',
    'trialRequests',
    'inFlightMax',
    'slowStart',
    'panicShare',
    'whenInPanic',
    'onEvent',
  ]);
  const hasPanicMode = options.panicShare !== undefined || options.whenInPanic !== undefined;
  const { slowStart, inFlightMax, panicShare = hasPanicMode ? 0.5 : 0, whenInPanic = 'useAll' } = options;
  if (inFlightMax !== undefined) parseInteger(inFlightMax, 'inFlightMax', 1);
  parseNumber(panicShare, 'panicShare', 0, 1);
  parseChoice(whenInPanic, 'whenInPanic', ['useAll', 'useNone']);
  const { ejection = {}, trialRequests = 1, onEvent } = options;
  if (onEvent !== undefined) parseFunction(onEvent, 'onEvent');
  return {
    ejection: ejection === false ? undefined : settleEjection(ejection),
    trialRequests: trialRequests === false ? undefined : parseInteger(trialRequests, 'trialRequests', 1),
    inFlightMax,
    slowStart: slowStart === undefined ? undefined : settleSlowStart(slowStart),
    panicShare,
    usesAllInPanic: whenInPanic === 'useAll',
    isMarkedLastResort: !hasPanicMode,
  };
}

function settleEjection(options: EjectionOptions) {
  parseKnown(options, 'ejection', [
    'consecutiveFailures',
    'successRate',
    'intervalMs',
    'ejectionMs',
    'ejectionMsMax',
    'ejectedShareMax',
  ]);
  const ejectionMs = checkTime('ejection.ejectionMs', options.ejectionMs ?? 1000);
  const ejectionMsMax = checkTime('ejection.ejectionMsMax', options.ejectionMsMax ?? 300_000);
  const { consecutiveFailures = 5, successRate = {} } = options;
  return {
    consecutiveFailures:
      consecutiveFailures === false
        ? undefined
        : parseInteger(consecutiveFailures, 'ejection.consecutiveFailures', 1),
    successRate: successRate === false ? undefined : settleSuccessRate(successRate),
    intervalMs: checkTime('ejection.intervalMs', options.intervalMs ?? 10_000),
    ejectionMs,
    ejectionMsMax: Math.max(ejectionMs, ejectionMsMax),
    ejectedShareMax: parseNumber(options.ejectedShareMax ?? 1, 'ejection.ejectedShareMax', 0, 1),
  };
}

function settleSuccessRate(options: SuccessRateOptions): SuccessRateSettings {
  const name = 'ejection.successRate';
  parseKnown(options, name, ['deviationFactor', 'endpointsMin', 'requestsMin']);
  return {
    deviationFactor: parseNumber(options.deviationFactor ?? 1.9, `${name}.deviationFactor`, 0),
    endpointsMin: parseInteger(options.endpointsMin ?? 5, `${name}.endpointsMin`, 1),
    requestsMin: parseInteger(options.requestsMin ?? 100, `${name}.requestsMin`, 1),
  };
}
