/** Settings of {@link EndpointHealth}, their defaults and their validation. */
import { parseChoice, parseFunction, parseInteger, parseKnown, parseNumber } from '@synod/core/internal';
import { checkTime } from '../value-checks.js';
import type { FailureShareSettings, SuccessRateSettings } from './outlier-arithmetic.js';
import { type SlowStartOptions, type SlowStartSettings, settleSlowStart } from './slow-start.js';

/** Settings of outlier ejection. The rules follow Envoy's outlier detection and gRPC's proposal A50. */
export interface EjectionOptions {
  /** Failures in a row after which an endpoint is ejected immediately; `undefined` to disable this rule. Default 5. */
  readonly consecutiveFailures?: number | undefined;
  /**
   * Ejects endpoints whose success rate is far below the mean; `undefined` to disable this rule. Default: 1.9 standard
   * deviations, 5 endpoints, 100 requests.
   */
  readonly successRate?: Partial<SuccessRateSettings> | undefined;
  /**
   * Ejects endpoints whose fraction of failures is too high, independently of other endpoints. Default: disabled.
   * Passing `{}` enables the rule with these defaults: 0.85, 5 endpoints, 50 requests.
   */
  readonly failureShare?: Partial<FailureShareSettings> | undefined;
  /**
   * Interval, in milliseconds, at which success rates and failure fractions are evaluated and ejections can end.
   * Default 10,000.
   */
  readonly intervalMs?: number;
  /**
   * Duration of the first ejection, in milliseconds. The n-th ejection in quick succession lasts n times as long.
   * Default 30,000.
   */
  readonly ejectionMs?: number;
  /** Maximum duration of an ejection, in milliseconds; at least `ejectionMs`. Default 300,000. */
  readonly ejectionMostMs?: number;
  /**
   * Limit on the fraction of ejected endpoints, from 0 to 1. Once it is reached, no more are ejected. With any value
   * above 0, one endpoint can always be ejected. Default 1: no limit, because a limit keeps dead endpoints in use, and
   * ejected endpoints remain available as a last resort.
   */
  readonly ejectedShareMost?: number;
}

/** Settings of {@link EndpointHealth}. */
export interface EndpointHealthOptions {
  /** Outlier ejection. Default: enabled with its defaults. `undefined` disables it. */
  readonly ejection?: EjectionOptions | undefined;
  /**
   * Maximum number of concurrent requests to an endpoint that has returned from an ejection. The limit applies until
   * one of these trial requests succeeds. If a request fails first, the endpoint is ejected again. A positive integer,
   * or `undefined` to skip this trial period. Default 1.
   */
  readonly trialRequests?: number | undefined;
  /**
   * Maximum number of requests in flight to one endpoint. An endpoint at this limit is not picked. A positive
   * integer. Default: no limit.
   */
  readonly inFlightMost?: number | undefined;
  /**
   * Slow start for endpoints that are added after the initial set, or that become healthy again. Default: they get
   * their full weight immediately.
   */
  readonly slowStart?: SlowStartOptions | undefined;
  /**
   * Panic mode starts when the fraction of healthy endpoints falls below this value, from 0 to 1. At that point either
   * the health information is wrong, or the remaining endpoints would fail under the whole load.
   *
   * If this option or `whenInPanic` is set, endpoints that are marked unhealthy are picked only in panic mode; so with 0
   * they are never picked. Default: 0.5 if `whenInPanic` is set, as in Envoy. Otherwise there is no panic mode, and
   * marked endpoints are a last resort, like ejected ones.
   */
  readonly panicShare?: number;
  /** What to do in panic mode. `useAll` (default) treats all endpoints as healthy, and `useNone` picks no endpoint. */
  readonly whenInPanic?: 'useAll' | 'useNone';
  /**
   * Called for each health event, synchronously within the call that caused the event. Exceptions thrown by the
   * listener are discarded.
   */
  readonly onEvent?: (event: HealthEvent) => void;
}

/** Change of the health of an endpoint or of the whole set. */
export type HealthEvent =
  | {
      readonly type: 'ejected';
      readonly id: string;
      readonly nowMs: number;
      /** Rule that caused the ejection. */
      readonly reason: 'consecutiveFailures' | 'successRate' | 'failureShare' | 'trialFailed';
      /** Duration in milliseconds. The endpoint returns at the latest at the first evaluation after this time. */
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

/** Settings of ejection with the defaults filled in. */
interface EjectionSettings {
  readonly consecutiveFailures: number | undefined;
  readonly successRate: SuccessRateSettings | undefined;
  readonly failureShare: FailureShareSettings | undefined;
  readonly intervalMs: number;
  readonly ejectionMs: number;
  readonly ejectionMostMs: number;
  readonly ejectedShareMost: number;
}

/** Settings of health with the defaults filled in. */
export interface HealthSettings {
  readonly ejection: EjectionSettings | undefined;
  readonly trialRequests: number | undefined;
  readonly inFlightMost: number | undefined;
  readonly slowStart: SlowStartSettings | undefined;
  readonly panicShare: number;
  readonly usesAllInPanic: boolean;
  readonly isMarkedLastResort: boolean;
}

const successRateDefaults: SuccessRateSettings = {
  deviationFactor: 1.9,
  endpointsLeast: 5,
  requestsLeast: 100,
};
const failureShareDefaults: FailureShareSettings = {
  failureShareMost: 0.85,
  endpointsLeast: 5,
  requestsLeast: 50,
};

/**
 * Fills in the defaults.
 *
 * @param options - Settings from the caller.
 * @throws InvalidArgumentError that names the first option that is out of range.
 */
export function settleHealth(options: EndpointHealthOptions): HealthSettings {
  parseKnown(options, 'options', [
    'ejection',
    'trialRequests',
    'inFlightMost',
    'slowStart',
    'panicShare',
    'whenInPanic',
    'onEvent',
  ]);
  const hasPanicMode = options.panicShare !== undefined || options.whenInPanic !== undefined;
  const { slowStart, inFlightMost, panicShare = hasPanicMode ? 0.5 : 0, whenInPanic = 'useAll' } = options;
  const trialRequests = 'trialRequests' in options ? options.trialRequests : 1;
  if (trialRequests !== undefined) parseInteger(trialRequests, 'trialRequests', 1);
  if (inFlightMost !== undefined) parseInteger(inFlightMost, 'inFlightMost', 1);
  parseNumber(panicShare, 'panicShare', 0, 1);
  parseChoice(whenInPanic, 'whenInPanic', ['useAll', 'useNone']);
  const { onEvent } = options;
  if (onEvent !== undefined) parseFunction(onEvent, 'onEvent');
  const ejection = 'ejection' in options ? options.ejection : {};
  return {
    ejection: ejection === undefined ? undefined : settleEjection(ejection),
    trialRequests,
    inFlightMost,
    slowStart: slowStart === undefined ? undefined : settleSlowStart(slowStart),
    panicShare,
    usesAllInPanic: whenInPanic === 'useAll',
    isMarkedLastResort: !hasPanicMode,
  };
}

function settleEjection(options: EjectionOptions): EjectionSettings {
  parseKnown(options, 'ejection', [
    'consecutiveFailures',
    'successRate',
    'failureShare',
    'intervalMs',
    'ejectionMs',
    'ejectionMostMs',
    'ejectedShareMost',
  ]);
  const {
    intervalMs = 10_000,
    ejectionMs = 30_000,
    ejectionMostMs = 300_000,
    ejectedShareMost = 1,
  } = options;
  checkTime('ejection.intervalMs', intervalMs);
  checkTime('ejection.ejectionMs', ejectionMs);
  checkTime('ejection.ejectionMostMs', ejectionMostMs);
  parseNumber(ejectedShareMost, 'ejection.ejectedShareMost', 0, 1);
  const consecutiveFailures = 'consecutiveFailures' in options ? options.consecutiveFailures : 5;
  if (consecutiveFailures !== undefined) parseInteger(consecutiveFailures, 'ejection.consecutiveFailures', 1);
  const asked = 'successRate' in options ? options.successRate : {};
  const successRate = settleRule('ejection.successRate', asked, successRateDefaults);
  const failureShare = settleRule('ejection.failureShare', options.failureShare, failureShareDefaults);
  if (successRate !== undefined)
    parseNumber(successRate.deviationFactor, 'ejection.successRate.deviationFactor', 0);
  if (failureShare !== undefined)
    parseNumber(failureShare.failureShareMost, 'ejection.failureShare.failureShareMost', 0, 1);
  return {
    consecutiveFailures,
    successRate,
    failureShare,
    intervalMs,
    ejectionMs,
    ejectionMostMs: Math.max(ejectionMs, ejectionMostMs),
    ejectedShareMost,
  };
}

function settleRule<Rule extends SuccessRateSettings | FailureShareSettings>(
  name: string,
  asked: Partial<Rule> | undefined,
  defaults: Rule,
): Rule | undefined {
  if (asked === undefined) return undefined;
  const rule = { ...defaults, ...parseKnown(asked, name, Object.keys(defaults)) };
  parseInteger(rule.endpointsLeast, `${name}.endpointsLeast`, 1);
  parseInteger(rule.requestsLeast, `${name}.requestsLeast`, 1);
  return rule;
}
