/**
 * OpenTelemetry spans for the path of a write through all replicas. The application must register the OpenTelemetry SDK
 * itself.
 *
 * @packageDocumentation
 */
export { inSpan } from './tracing/spans.js';
export { type TraceTransport, WriteTracer } from './tracing/write-tracer.js';
