/**
 * Merges the runs of several nodes into one sequence of steps. Recordings contain no message ids and no common clock,
 * so messages are paired by link and content, and clocks are shifted until no message arrives before it was sent.
 */
import { ByteWriter, FingerprintBuilder, type MessageCodec, type NodeId } from '@synod/core';
import type { Message } from '../viewer/protocols.js';
import type { Flight, Step } from '../viewer/trace.js';

/** The steps of one node, and the correction of its clock. */
export interface Lane {
  readonly node: NodeId;
  readonly steps: Step[];
  offsetUs: number;
}

/** The sends and receipts of messages with the same sender, receiver and content, each in the order of their steps. */
interface EqualMessages {
  readonly sent: Flight[];
  readonly received: Flight[];
}

/** How far two clocks are assumed to still differ after `alignClocks` has shifted them, in microseconds. */
const shiftErrorUs = 2000;

/**
 * Sets each lane's clock offset, pairs sent messages with received ones, and returns all steps in order. Yields often,
 * so that the page stays responsive.
 */
export function* mergeLanes(lanes: readonly Lane[], codec: MessageCodec<Message>): Generator<void, Step[]> {
  const groups = yield* groupMessages(lanes, codec);
  alignClocks(lanes, groups);
  const toleranceUs = lanes.some(({ offsetUs }) => offsetUs > 0) ? shiftErrorUs : 0;
  for (const group of groups) yield pair(group, toleranceUs);
  return yield* interleave(lanes);
}

function* groupMessages(
  lanes: readonly Lane[],
  codec: MessageCodec<Message>,
): Generator<void, EqualMessages[]> {
  const groups = new Map<string, EqualMessages>();
  const writer = new ByteWriter();
  const groupOf = ({ message }: Flight): EqualMessages => {
    writer.clear();
    codec.encode(message, writer);
    const key = new FingerprintBuilder().text(message.from).text(message.to).bytes(writer.copy()).digest();
    const group = groups.get(key) ?? { sent: [], received: [] };
    groups.set(key, group);
    return group;
  };
  for (const { steps } of lanes) {
    for (const { sent, received } of steps) {
      for (const flight of sent) groupOf(flight).sent.push(flight);
      for (const flight of received) groupOf(flight).received.push(flight);
      yield;
    }
  }
  return [...groups.values()];
}

// Shifts the clocks: if a message seems to arrive before it was sent, the receiver's clock is moved forward. That can
// affect other links, so the process repeats (Bellman-Ford, with each link's shortest transit time as its weight). Only
// messages with unique content are used, because identical messages cannot be paired reliably.
function alignClocks(lanes: readonly Lane[], groups: readonly EqualMessages[]): void {
  const fastestUs = new Map<string, number>();
  for (const { sent, received } of groups) {
    const from = sent[0]?.sent;
    const to = received[0]?.received;
    if (from === undefined || to === undefined || sent.length + received.length > 2) continue;
    const link = `${from.node} ${to.node}`;
    fastestUs.set(link, Math.min(to.atUs - from.atUs, fastestUs.get(link) ?? Infinity));
  }
  for (let round = 1; round < lanes.length; round++) {
    for (const from of lanes) {
      for (const to of lanes)
        to.offsetUs = Math.max(
          to.offsetUs,
          from.offsetUs - (fastestUs.get(`${from.node} ${to.node}`) ?? Infinity),
        );
    }
  }
  // If clocks drift, constant offsets may not fit all messages, so the loop above can raise every offset. Only their
  // differences matter, so subtract the smallest offset from all of them.
  const commonUs = Math.min(...lanes.map(({ offsetUs }) => offsetUs));
  for (const lane of lanes) lane.offsetUs -= commonUs;
  for (const { steps, offsetUs } of lanes) for (const step of steps) step.atUs += offsetUs;
}

// Working backwards, pairs each received message with the last identical message sent before it. Sent messages that
// stay unpaired count as lost.
function pair({ sent, received }: EqualMessages, toleranceUs: number): void {
  const isUnique = sent.length === 1 && received.length === 1;
  for (const arrival of received.reverse()) {
    const latestUs = isUnique ? Infinity : (arrival.received?.atUs ?? 0) + toleranceUs;
    let sending = sent.pop();
    while (sending?.sent !== undefined && sending.sent.atUs > latestUs) sending = sent.pop();
    if (sending === undefined) return;
    sending.received = arrival.received;
    arrival.sent = sending.sent;
  }
}

// Repeatedly takes the earliest step whose incoming messages have all been sent. This puts causes before their effects
// even if clocks drift.
function* interleave(lanes: readonly Lane[]): Generator<void, Step[]> {
  const remaining = new Map(lanes.map(({ node, steps }) => [node, [...steps].reverse()]));
  const isSent = ({ sent }: Flight) => sent === undefined || sent.position >= 0;
  const merged: Step[] = [];
  for (;;) {
    const heads = [...remaining.values()]
      .map((steps) => steps.at(-1))
      .filter((step) => step !== undefined)
      .sort((a, b) => a.atUs - b.atUs);
    const step = heads.find(({ received }) => received.every(isSent)) ?? heads[0];
    if (step === undefined) return merged;
    for (const arrival of step.received) if (!isSent(arrival)) unpair(arrival);
    step.position = merged.push(step) - 1;
    remaining.get(step.node)?.pop();
    yield;
  }
}

// Undoes a pairing. Called when the next steps of all nodes wait for each other, which means that identical messages
// were paired wrongly.
function unpair(arrival: Flight): void {
  for (const sending of arrival.sent?.sent ?? [])
    if (sending.received === arrival.received) sending.received = undefined;
  arrival.sent = undefined;
}
