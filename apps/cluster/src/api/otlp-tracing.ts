/** The OpenTelemetry SDK of a process, and the spans of its requests. Spans contain no keys and no values. */
import type { IncomingHttpHeaders } from 'node:http';
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  context,
  DiagConsoleLogger,
  DiagLogLevel,
  diag,
  propagation,
  ROOT_CONTEXT,
  SpanKind,
  SpanStatusCode,
} from '@opentelemetry/api';
import {
  defaultResource,
  detectResources,
  envDetector,
  resourceFromAttributes,
} from '@opentelemetry/resources';
import {
  AlwaysOffSampler,
  BatchSpanProcessor,
  NodeTracerProvider,
  ParentBasedSampler,
  type SpanExporter,
} from '@opentelemetry/sdk-trace-node';
import type { CallInterceptor } from '@synod/etcd-server/internal';
import { inSpan } from '@synod/telemetry/tracing';
import { version } from '../version.js';

/** Maximum time for which an unreachable collector delays the exit, in milliseconds. */
const flushMsMax = 2_000;

/** Creates and exports the spans of this process. */
export class OtlpTracing {
  readonly #provider: NodeTracerProvider;

  /** @param service - Service name, unless `OTEL_SERVICE_NAME` is set. */
  constructor(service: string, exporter: SpanExporter) {
    diag.setLogger(new DiagConsoleLogger(), DiagLogLevel.ERROR);
    const own = resourceFromAttributes({
      'service.name': service,
      'service.version': version,
      'host.name': hostname(),
      'process.pid': process.pid,
    });
    // The SDK's default samples every request, which is too expensive for a database.
    const sampler = new ParentBasedSampler({ root: new AlwaysOffSampler() });
    this.#provider = new NodeTracerProvider({
      resource: defaultResource()
        .merge(own)
        .merge(detectResources({ detectors: [envDetector] })),
      spanProcessors: [new BatchSpanProcessor(exporter)],
      ...(process.env.OTEL_TRACES_SAMPLER ? {} : { sampler }),
    });
    this.#provider.register();
  }

  /** Returns whether REST requests for a path are traced. */
  covers(path: string): boolean {
    return path.startsWith('/v1/kv');
  }

  /** Sends a REST request in a client span. `send` must add the headers that it is given. */
  requestHttp<Response extends { readonly status: number }>(
    method: string,
    host: string,
    port: number,
    send: (headers: Readonly<Record<string, string>>) => Promise<Response>,
  ): Promise<Response> {
    const attributes = { 'http.request.method': method, 'server.address': host, 'server.port': port };
    return inSpan(method, { kind: SpanKind.CLIENT, attributes }, async (span) => {
      const headers = {};
      propagation.inject(context.active(), headers);
      const response = await send(headers);
      span.setAttribute('http.response.status_code', response.status);
      if (response.status >= 400) span.setStatus({ code: SpanStatusCode.ERROR });
      return response;
    });
  }

  /** Handles a REST request in a server span. */
  serveHttp<Reply>(
    { method, path }: { readonly method: string; readonly path: string },
    headers: IncomingHttpHeaders,
    handle: () => Reply | Promise<Reply>,
  ): Promise<Reply> {
    const attributes = { 'http.request.method': method, 'http.route': path };
    return inSpan(
      `${method} ${path}`,
      { kind: SpanKind.SERVER, attributes },
      handle,
      propagation.extract(ROOT_CONTEXT, headers),
    );
  }

  /** Extends an interceptor so that it handles unary calls of the etcd API in a server span. */
  traceCalls(inner: CallInterceptor): CallInterceptor {
    return (method, call, handle) => {
      const run = () => inner(method, call, handle);
      if (method.kind !== 'unary') return run();
      const name = `${method.service}/${method.method}`;
      const attributes = { 'rpc.system.name': 'grpc', 'rpc.method': name };
      const headers = { traceparent: call.metadata('traceparent'), tracestate: call.metadata('tracestate') };
      return inSpan(
        name,
        { kind: SpanKind.SERVER, attributes },
        run,
        propagation.extract(ROOT_CONTEXT, headers),
      );
    };
  }

  /** Exports the remaining spans. Never rejects. */
  async close(): Promise<void> {
    const problem = await Promise.race([
      this.#provider.shutdown().then(() => undefined, String),
      sleep(
        flushMsMax,
        `the collector did not accept them within ${flushMsMax} ms. Check OTEL_EXPORTER_OTLP_ENDPOINT`,
      ),
    ]);
    if (problem !== undefined) diag.error(`spans were not exported: ${problem}`);
  }
}
