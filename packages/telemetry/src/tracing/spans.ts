/**
 * Creates spans. All start and end times are passed explicitly from one clock, because the SDK's default start time is
 * rounded to milliseconds.
 */
import {
  type Context,
  context,
  type Span,
  type SpanOptions,
  SpanStatusCode,
  trace,
} from '@opentelemetry/api';

/** Maximum drift of span times from the wall clock before they are resynchronized, in milliseconds. */
const driftMsMax = 2;
let originMs = performance.timeOrigin;

/**
 * Runs a function in a new active span, which ends when the function's result has settled.
 *
 * @param name - Name of the span.
 * @param options - Its kind and attributes.
 * @param run - The function. If it throws, only the error code is recorded, because the message may contain a key.
 * @param parent - Context of the parent span. Default: the active one.
 */
export function inSpan<Value>(
  name: string,
  options: SpanOptions,
  run: (span: Span) => Value | Promise<Value>,
  parent: Context = context.active(),
): Promise<Value> {
  const startTime = wallTimeOf(performance.now());
  return trace.getTracer('synod').startActiveSpan(name, { startTime, ...options }, parent, async (span) => {
    try {
      return await run(span);
    } catch (error) {
      const type = error instanceof Error && 'code' in error ? String(error.code) : '_OTHER';
      span.setAttribute('error.type', type).setStatus({ code: SpanStatusCode.ERROR });
      throw error;
    } finally {
      span.end(wallTimeOf(performance.now()));
    }
  });
}

/** Records a span whose start and end are earlier readings of `performance.now()`. */
export function recordSpan(
  name: string,
  options: SpanOptions,
  startMs: number,
  endMs: number,
  parent: Context,
): void {
  const startTime = wallTimeOf(startMs);
  trace
    .getTracer('synod')
    .startSpan(name, { startTime, ...options }, parent)
    .end(wallTimeOf(Math.max(startMs, endMs)));
}

function wallTimeOf(monotonicMs: number): number {
  const currentOriginMs = Date.now() - performance.now();
  if (Math.abs(currentOriginMs - originMs) > driftMsMax) originMs = currentOriginMs;
  return originMs + monotonicMs;
}
