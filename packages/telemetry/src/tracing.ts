/**
 * OpenTelemetry spans for the path of a write through all replicas. The application must register the OpenTelemetry SDK
 * itself.
 *
 * @packageDocumentation
 */
/// <reference lib="esnext.disposable" preserve="true" />

import {
  type Context,
  context,
  isSpanContextValid,
  ROOT_CONTEXT,
  type Span,
  type SpanContext,
  SpanKind,
  type SpanOptions,
  SpanStatusCode,
  TraceFlags,
  trace,
} from '@opentelemetry/api';
import {
  ByteReader,
  ByteWriter,
  type ConsensusEngine,
  DecodeError,
  type EngineMessage,
  type LogIndex,
  type NodeId,
  wrapEngine,
} from '@synod/core';
import { parseFunction, parseObject, parseString } from '@synod/core/toolkit';
import { IndexTimes } from './index-times.js';

/** Calls between nodes, as `@synod/transport-ws` provides them. */
export interface TraceTransport {
  /** Calls a method of a peer. */
  call(peer: NodeId, method: string, payload: Uint8Array): Promise<unknown>;
  /** Registers the handler of a method, and returns a function that removes the handler. */
  handle(method: string, handler: (call: { readonly payload: Uint8Array }) => Uint8Array): () => void;
}

/**
 * A stage of a write. `start` and `end` each track a log index over time. For example, `synod.apply` starts when the
 * commit index reaches the write's entry, and ends when the applied index reaches it.
 */
interface Stage {
  readonly name: string;
  readonly start: IndexTimes;
  readonly end: IndexTimes;
  readonly peer?: NodeId;
}

/** A stage of a sampled write whose span has not been recorded. */
interface OpenStage extends Stage {
  readonly index: LogIndex;
  readonly parent: Context;
  readonly deadlineMs: number;
}

/** Limits on the number and age of open stages, which accumulate while a follower is down. */
const openStagesMax = 1024;
const openMsMax = 10_000;
/** Maximum number of unanswered calls per peer, so that traces do not exhaust the transport's limit on calls. */
const callsMax = 64;

/** Name of the call with which nodes pass on the context of a trace. */
const method = 'trace.entry';

/**
 * Traces writes through all replicas. Every node needs its own tracer. Each node
 * remembers when its recent entries were appended, saved, acknowledged, committed and applied. When a sampled write
 * completes, its index and trace context are sent to the peers, and each node creates its spans from these times. So
 * engine messages, log entries and recordings contain no trace data.
 */
export class WriteTracer<Message extends EngineMessage> {
  /** The wrapped engine that the node must use. Return it from the option `wrapEngine`. */
  readonly engine: ConsensusEngine<Message>;
  /** Stops accepting traces from peers. */
  readonly close: () => void;
  readonly #transport: TraceTransport;
  readonly #appended = new IndexTimes();
  readonly #saved = new IndexTimes();
  readonly #committed = new IndexTimes();
  readonly #applied = new IndexTimes();
  /** The acknowledged index of each follower; empty unless this node leads. */
  readonly #acknowledged = new Map<NodeId, IndexTimes>();
  readonly #calls = new Map<NodeId, number>();
  #open: OpenStage[] = [];

  /** @param transport - Carries trace contexts to the peers. */
  constructor(engine: ConsensusEngine<Message>, transport: TraceTransport) {
    parseObject(engine, 'engine');
    parseObject(transport, 'transport');
    this.#transport = transport;
    this.engine = wrapEngine(engine, {
      step: (input) => {
        engine.step(input);
        if (input.type === 'saved' || input.type === 'applied') this.#update();
      },
      takeEffects: () => {
        const effects = engine.takeEffects();
        this.#update();
        return effects;
      },
    });
    this.close = transport.handle(method, ({ payload }) => {
      this.#openStages(...decodeEntry(payload));
      return new Uint8Array();
    });
  }

  /** Calls `close`, at the end of a block with `using`. */
  [Symbol.dispose](): void {
    this.close();
  }

  /**
   * Traces a proposal as a child of the active span. Does nothing unless that span is sampled.
   *
   * @param proposal - The result of `node.propose`, or the log index of a write that was forwarded to the leader.
   */
  follow(proposal: Promise<{ readonly index: LogIndex } | LogIndex>): void {
    if (trace.getActiveSpan()?.isRecording() !== true) return;
    const { id } = this.engine;
    inSpan('synod.propose', { attributes: { 'synod.node': id } }, async (span) => {
      const outcome = await proposal;
      const index = typeof outcome === 'number' ? outcome : outcome.index;
      const { term, membership } = this.engine.status();
      span.setAttributes({ 'synod.index': index, 'synod.term': term });
      this.#openStages(index, span.spanContext());
      const payload = encodeEntry(index, span.spanContext());
      for (const member of membership.members) if (member.id !== id) void this.#send(member.id, payload);
    }).catch(() => {
      // The caller handles the error of its proposal.
    });
  }

  async #send(peer: NodeId, payload: Uint8Array): Promise<void> {
    const calls = () => this.#calls.get(peer) ?? 0;
    if (calls() >= callsMax) return;
    this.#calls.set(peer, calls() + 1);
    // The call fails if the peer is down or does not trace. The only consequence is that the trace lacks that peer's
    // spans.
    await this.#transport.call(peer, method, payload).catch(() => {});
    this.#calls.set(peer, calls() - 1);
  }

  #openStages(index: LogIndex, proposal: SpanContext): void {
    const start = this.#appended;
    const stages: Stage[] = [
      { name: 'synod.save', start, end: this.#saved },
      ...[...this.#acknowledged].map(([peer, end]) => ({ name: 'synod.replicate', start, end, peer })),
      { name: 'synod.commit', start, end: this.#committed },
      { name: 'synod.apply', start: this.#committed, end: this.#applied },
    ];
    const parent = trace.setSpanContext(ROOT_CONTEXT, proposal);
    const deadlineMs = performance.now() + openMsMax;
    for (const stage of stages) {
      const open = { index, parent, deadlineMs, ...stage };
      if (!this.#complete(open) && this.#open.push(open) > openStagesMax) this.#open.shift();
    }
  }

  #update(): void {
    const nowMs = performance.now();
    const { lastIndex, durableIndex, commitIndex, appliedIndex, peers } = this.engine.status();
    this.#appended.set(lastIndex, nowMs);
    this.#saved.set(durableIndex, nowMs);
    this.#committed.set(commitIndex, nowMs);
    this.#applied.set(appliedIndex, nowMs);
    if (this.#acknowledged.size > peers.length) this.#acknowledged.clear();
    for (const { id, matchIndex } of peers) {
      if (!this.#acknowledged.has(id)) this.#acknowledged.set(id, new IndexTimes());
      this.#acknowledged.get(id)?.set(matchIndex, nowMs);
    }
    this.#open = this.#open.filter((stage) => !this.#complete(stage) && nowMs < stage.deadlineMs);
  }

  /** If a stage has ended, records its span and returns `true`. */
  #complete({ name, start, end, peer, index, parent }: OpenStage): boolean {
    if (end.index < index) return false;
    const startMs = start.timeOf(index);
    const endMs = end.timeOf(index);
    const attributes = { 'synod.node': this.engine.id, 'synod.index': index, 'synod.peer': peer };
    if (startMs !== undefined && endMs !== undefined)
      recordSpan(name, { attributes }, startMs, endMs, parent);
    return true;
  }
}

function encodeEntry(index: LogIndex, { traceId, spanId }: SpanContext): Uint8Array {
  const writer = new ByteWriter();
  writer.varint(index);
  writer.string(traceId);
  writer.string(spanId);
  return writer.view();
}

function decodeEntry(payload: Uint8Array): [LogIndex, SpanContext] {
  const reader = new ByteReader(payload);
  const index = reader.varint();
  const proposal = {
    traceId: reader.string(),
    spanId: reader.string(),
    traceFlags: TraceFlags.SAMPLED,
    isRemote: true,
  };
  if (!isSpanContextValid(proposal)) throw new DecodeError(`the trace context of entry ${index} is invalid`);
  return [index, proposal];
}

// The functions below create spans. They pass all start and end times explicitly from one clock, because the SDK's
// default start time is rounded to milliseconds.

/** Maximum drift of span times from the wall clock before they are resynchronized, in milliseconds. */
const driftMsMax = 2;
let originMs = performance.timeOrigin;

/**
 * Runs a function in a new active span, which ends when the function's result has settled.
 *
 * @param run - The function. If it throws, only the error code is recorded, because the message may contain a key.
 * @param parent - Context of the parent span. Default: the active one.
 */
export function inSpan<Value>(
  name: string,
  options: SpanOptions,
  run: (span: Span) => Value | Promise<Value>,
  parent: Context = context.active(),
): Promise<Value> {
  parseString(name, 'name');
  parseObject(options, 'options');
  parseFunction(run, 'run');
  const startTime = wallTimeOf(performance.now());
  return trace.getTracer('synod').startActiveSpan(name, { startTime, ...options }, parent, async (span) => {
    try {
      return await run(span);
    } catch (error) {
      const type = error instanceof Error && 'code' in error ? String(error.code) : '_OTHER';
      markFailed(span, type);
      throw error;
    } finally {
      span.end(wallTimeOf(performance.now()));
    }
  });
}

/**
 * Serves a request of a client in a new active span of the kind `SERVER`.
 *
 * @param node - The node that serves it.
 * @param codeOf - Returns the error code of an answer that reports a failure.
 * @internal
 */
export function inServerSpan<Answer>(
  name: string,
  node: NodeId,
  serve: () => Promise<Answer>,
  codeOf?: (answer: Answer) => string | undefined,
): Promise<Answer> {
  return inSpan(name, { kind: SpanKind.SERVER, attributes: { 'synod.node': node } }, async (span) => {
    const answer = await serve();
    const code = codeOf?.(answer);
    if (code !== undefined) markFailed(span, code);
    return answer;
  });
}

function markFailed(span: Span, type: string): void {
  span.setAttribute('error.type', type).setStatus({ code: SpanStatusCode.ERROR });
}

/** Records a span whose start and end are earlier readings of `performance.now()`. */
function recordSpan(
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
