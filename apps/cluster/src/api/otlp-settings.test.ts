/** The `OTEL_*` variables that the guide to monitoring promises. */
import { diag } from '@opentelemetry/api';
import { InMemorySpanExporter, TracerProvider } from '@opentelemetry/sdk-trace';
import { afterEach, expect, it, vi } from 'vitest';
import { configuredBatches, configuredSampler } from './otlp-settings.js';

afterEach(() => {
  vi.unstubAllEnvs();
});

it.each([
  ['', '', /^ParentBased\{root=AlwaysOffSampler/],
  ['always_on', '', /^AlwaysOnSampler$/],
  ['ALWAYS_OFF', '', /^AlwaysOffSampler$/],
  ['parentbased_always_on', '', /^ParentBased\{root=AlwaysOnSampler/],
  ['traceidratio', '0', /^TraceIdRatioBased\{0\}$/],
  ['parentbased_traceidratio', '0.001', /^ParentBased\{root=TraceIdRatioBased\{0.001\}/],
])('uses the sampler "%s" with the argument "%s"', (name, argument, description) => {
  vi.stubEnv('OTEL_TRACES_SAMPLER', name);
  vi.stubEnv('OTEL_TRACES_SAMPLER_ARG', argument);
  expect(String(configuredSampler())).toMatch(description);
});

it('reports an unknown sampler, and starts no traces', () => {
  const error = vi.spyOn(diag, 'error');
  vi.stubEnv('OTEL_TRACES_SAMPLER', 'sometimes');
  expect(String(configuredSampler())).toMatch(/^ParentBased\{root=AlwaysOffSampler/);
  expect(error).toHaveBeenCalledWith(expect.stringContaining('must be one of always_on'));
});

it('exports batches of the given size, and drops what the queue cannot hold', async () => {
  vi.stubEnv('OTEL_BSP_MAX_EXPORT_BATCH_SIZE', '2');
  vi.stubEnv('OTEL_BSP_MAX_QUEUE_SIZE', '3');
  expect(await batchSizesOf(10)).toEqual([2, 2, 1]);
});

it.each(['0', '-1', 'many'])('reports the batch size %s, and uses the default', async (size) => {
  const error = vi.spyOn(diag, 'error');
  vi.stubEnv('OTEL_BSP_MAX_EXPORT_BATCH_SIZE', size);
  expect(await batchSizesOf(10)).toEqual([10]);
  expect(error).toHaveBeenCalledWith(expect.stringContaining(`OTEL_BSP_MAX_EXPORT_BATCH_SIZE is ${size}`));
});

async function batchSizesOf(spanCount: number) {
  const exporter = new InMemorySpanExporter();
  const exported = vi.spyOn(exporter, 'export');
  const provider = new TracerProvider({ spanProcessors: [configuredBatches(exporter)] });
  for (let count = 0; count < spanCount; count++) provider.getTracer('test').startSpan('span').end();
  await provider.shutdown();
  return exported.mock.calls.map(([spans]) => spans.length);
}
