/** Turns tracing on if the standard `OTEL_*` variables request tracing. Otherwise no tracing code is loaded. */
import type { HttpRoute } from '@synod/etcd-server/internal/http';
import type { OtlpTracing } from './otlp-tracing.js';

/** Default service names by command. All other commands are clients. */
const serviceNames = new Map([
  ['node', 'synod-node'],
  ['etcd', 'synod-node'],
  ['gateway', 'synod-gateway'],
  ['demo', 'synod-gateway'],
]);

let current: OtlpTracing | undefined;

/**
 * Returns the tracing of this process; `undefined` when it is off. The instance is global, like OpenTelemetry's own
 * state.
 */
export function tracing(): OtlpTracing | undefined {
  return current;
}

/**
 * Starts tracing if it is configured. An unsupported setting only causes a warning, because these variables are often
 * set for all programs of a machine.
 */
export async function startTracing(command = ''): Promise<void> {
  const { env } = process;
  const setting = (name: string) =>
    env[`OTEL_EXPORTER_OTLP_TRACES_${name}`] || env[`OTEL_EXPORTER_OTLP_${name}`];
  const exporter = env.OTEL_TRACES_EXPORTER || (setting('ENDPOINT') ? 'otlp' : 'none');
  if (exporter === 'none' || env.OTEL_SDK_DISABLED?.toLowerCase() === 'true') return;
  const protocol = setting('PROTOCOL') || 'http/protobuf';
  if (exporter !== 'otlp')
    return process.emitWarning(`tracing is off: OTEL_TRACES_EXPORTER is ${exporter}, but must be otlp`);
  if (protocol !== 'http/protobuf' && protocol !== 'http/json')
    return process.emitWarning(
      `tracing is off: OTEL_EXPORTER_OTLP_PROTOCOL is ${protocol}, but must be http/protobuf or http/json`,
    );
  const endpoint = setting('ENDPOINT');
  // The value is not printed, because it may contain a password.
  if (endpoint && !(/^\s*https?:/i.test(endpoint) && URL.canParse(endpoint)))
    return process.emitWarning(
      'tracing is off: OTEL_EXPORTER_OTLP_ENDPOINT must be a URL such as http://127.0.0.1:4318',
    );
  const { OTLPTraceExporter } = await (protocol === 'http/json'
    ? import('@opentelemetry/exporter-trace-otlp-http')
    : import('@opentelemetry/exporter-trace-otlp-proto'));
  const { OtlpTracing } = await import('./otlp-tracing.js');
  current = new OtlpTracing(serviceNames.get(command) ?? 'synod-client', new OTLPTraceExporter());
}

/** Returns a route that handles its requests in a span, if tracing is on and covers its path. */
export function traced(route: HttpRoute): HttpRoute {
  const active = current;
  if (active === undefined || !active.covers(route.path)) return route;
  return {
    ...route,
    handler: (request, outgoing) => active.serveHttp(route, request, outgoing),
  };
}
