/** The commands of pages in the diagnosis and in traces. */
import { context, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { type ReadableSpan, TracerProvider } from '@opentelemetry/sdk-trace';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { openCluster } from '../../src/testing.js';
import { manualCluster } from '../support/manual-cluster.js';
import { connectTo, shop, startShop, urlOf } from './shop.js';

afterEach(() => void vi.restoreAllMocks());

it('the diagnosis names a command whose handler or schema fails at every call, and no other', async () => {
  const realNow = performance.now.bind(performance);
  let skippedMs = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => realNow() + skippedMs);
  vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  await using cluster = await openCluster(shop, { size: 1 });
  const node = cluster.node('n1');
  const url = urlOf(await startShop(node, { staleMs: 600_000 }));
  await node.commands.pause(true);
  for (let round = 0; round < 12; round++) {
    skippedMs += 1400;
    // Each new page opens a session, which must not count as a success of its command.
    await using client = connectTo(url);
    await Promise.allSettled([client.call('order', 'tea'), client.call('print', 1.5), client.call('clear')]);
    await node.explain();
  }
  const { findings } = await node.explain();
  const text = JSON.stringify(findings.filter(({ code }) => code === 'REQUESTS_FAIL'));
  expect(text).toMatch(/, order [^"]*failed at every call/);
  expect(text).toMatch(/, print [^"]*failed at every call/);
  expect(text).not.toMatch(/clear|session/);
});

it('with traces, a command has a span that contains its write, and names only the code of its error', async () => {
  const spans: ReadableSpan[] = [];
  const idle = () => Promise.resolve();
  const collector = {
    onStart() {},
    onEnd: (span: ReadableSpan) => spans.push(span),
    forceFlush: idle,
    shutdown: idle,
  };
  trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [collector] }));
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  onTestFinished(() => {
    trace.disable();
    context.disable();
  });
  const { start, pass } = manualCluster('raft', ['n1']);
  const node = await start('n1', shop, { traces: true });
  await pass(3000);
  const client = connectTo(urlOf(await startShop(node)));
  await client.call('order', 'tea');
  await node.commands.pause(true);
  await Promise.allSettled([client.call('order', 'tea'), client.call('print', 1.5)]);

  const served = spans.filter(({ kind }) => kind === SpanKind.SERVER);
  expect(served.map(({ name, attributes, status }) => [name, attributes, status.code])).toEqual([
    ['session', { 'synod.node': 'n1' }, SpanStatusCode.UNSET],
    ['command/order', { 'synod.node': 'n1' }, SpanStatusCode.UNSET],
    ['command/order', { 'synod.node': 'n1', 'error.type': 'PAUSED' }, SpanStatusCode.ERROR],
    ['command/print', { 'synod.node': 'n1', 'error.type': 'INVALID_ARGUMENT' }, SpanStatusCode.ERROR],
  ]);
  const parents = spans
    .filter(({ name }) => name === 'synod.propose')
    .map((span) => span.parentSpanContext?.spanId);
  expect(parents).toEqual(served.slice(0, 3).map((span) => span.spanContext().spanId));
  expect(new Set(served.map((span) => span.spanContext().traceId)).size).toBe(4);
});
