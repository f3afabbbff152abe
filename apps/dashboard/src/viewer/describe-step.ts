/** Describes a step in sentences. A sentence can cite the section of the Raft or Paxos paper that defines the rule. */
import type { EngineEvent, EngineEventType, EngineKind } from '@synod/core';
import { describeEvent } from '../events/describe-event.js';
import { formatBallots, formatCount, formatTerm } from '../formatting.js';
import { inWords, isHeartbeat, messageName } from './protocols.js';
import type { Step } from './trace.js';

/** What a node did in a step, as a sentence that omits the node's name: "becomes a follower". */
export interface Explanation {
  readonly text: string;
  readonly source?: string | undefined;
}

type Sources = Partial<Record<EngineKind, string>>;

const election = { raft: 'Raft §5.2', paxos: 'Paxos Made Simple §2.2' };
const preVote = { raft: 'Raft dissertation §9.6', paxos: 'Paxos Made Simple §2.4' };
const replication = { raft: 'Raft §5.3', paxos: 'Paxos Made Simple §3' };
const snapshots = { raft: 'Raft §7', paxos: 'Paxos Made Live §5.5' };
const transfer = { raft: 'Raft dissertation §3.10' };

/**
 * For each event type, the sections of the papers that define its rule. The event types are listed from most to least
 * important, and `describeStep` sorts events in the same order.
 */
const sources: Readonly<Record<EngineEventType, Sources>> = {
  dataLossFound: { paxos: 'Paxos Made Live §5.1' },
  logRepaired: {},
  campaignStarted: election,
  voteAnswered: { ...election, raft: 'Raft §5.2, §5.4.1' },
  roleChanged: election,
  logTruncated: replication,
  snapshotInstalled: snapshots,
  membershipChanged: { raft: 'Raft §6', paxos: 'Paxos Made Simple §3' },
  transferStarted: transfer,
  transferEnded: transfer,
  commitAdvanced: { raft: 'Raft §5.3, §5.4.2', paxos: 'Paxos Made Simple §2.3' },
  entriesAppended: { ...replication, paxos: 'Paxos Made Simple §2.2' },
  readConfirmed: { raft: 'Raft §8' },
  leaderChanged: { ...election, paxos: 'Paxos Made Simple §2.4' },
  termChanged: { ...election, raft: 'Raft §5.1' },
  voteReceived: election,
  appendRefused: replication,
  progressChanged: replication,
  snapshotOffered: snapshots,
  snapshotWanted: snapshots,
  logDiscarded: snapshots,
  messageIgnored: {},
};
const order = Object.keys(sources);

/** Returns at least one sentence about a step, the most important first. */
export function describeStep(step: Step, engine: EngineKind): readonly Explanation[] {
  const events = [...step.events].sort((a, b) => order.indexOf(a.type) - order.indexOf(b.type));
  const sentences = [
    ...step.notes.map((note) => ({ text: engine === 'paxos' ? withBallots(note) : note })),
    ...events.flatMap((event) => {
      const text =
        describePhase1(event, engine) ??
        describeEvent({ node: step.node, event }, engine)?.text ??
        describeRoutineEvent(event, step, engine);
      return text === undefined
        ? []
        : [{ text: formatBallots(text), source: sourcesOf(event, step)[engine] }];
    }),
  ];
  return sentences.length > 0 ? sentences : [{ text: describeActivity(step) }];
}

/** Returns whether a step only sends or receives heartbeats. */
export function isHeartbeatStep({ events, notes, sent, received }: Step): boolean {
  if (events.length + notes.length > 0 || sent.length + received.length === 0) return false;
  return [...sent, ...received].every(({ message }) => isHeartbeat(message));
}

// A node's log output calls a ballot a term, and writes it as a plain number.
function withBallots(note: string): string {
  return formatBallots(note.replace(/\bterm (?=\d)/g, 'ballot '));
}

function sourcesOf(event: EngineEvent, step: Step): Sources {
  if ('preVote' in event && event.preVote) return preVote;
  const stepsDown = event.type === 'roleChanged' && event.from === 'leader';
  if (stepsDown) return step.received.length === 0 ? { raft: 'Raft dissertation §6.2' } : sources.termChanged;
  return sources[event.type];
}

// Both engines report elections with the same events, but Paxos has its own names for them.
function describePhase1(event: EngineEvent, engine: EngineKind): string | undefined {
  if (engine !== 'paxos' || !('preVote' in event)) return undefined;
  const ballot = event.preVote ? 'a new ballot' : formatTerm(engine, event.term);
  if (event.type === 'campaignStarted')
    return `${event.preVote ? 'asks who would promise' : 'prepares'} ${ballot}: ${event.reason}`;
  const [yes, no] = event.preVote ? ['would promise', 'would not promise'] : ['promises', 'refuses'];
  const answer = `${event.granted ? yes : no} ${ballot}`;
  return event.type === 'voteAnswered'
    ? `${answer} to ${event.candidate}: ${event.reason}`
    : `learns that ${event.voter} ${answer}`;
}

// Describes routine events. `describeEvent` omits them, because they would clutter the dashboard's live event list.
function describeRoutineEvent(event: EngineEvent, step: Step, engine: EngineKind): string | undefined {
  const noun = engine === 'raft' ? 'index' : 'slot';
  if (event.type === 'entriesAppended') {
    const range = [...new Set([event.from, event.to])].map(formatCount).join(' to ');
    return `${engine === 'raft' ? 'appends to its log at' : 'accepts a value for'} ${noun} ${range}`;
  }
  if (event.type === 'commitAdvanced') {
    const reason =
      step.state.role === 'leader' ? 'a quorum has stored it' : 'another node reports that it is committed';
    return `commits up to ${noun} ${formatCount(event.to)}: ${reason}`;
  }
  if (event.type === 'voteReceived')
    return `learns that ${event.voter} ${event.granted ? 'grants' : 'refuses'} its ${event.preVote ? 'pre-vote' : 'vote'}`;
  if (event.type === 'readConfirmed')
    return `may answer reads once ${noun} ${formatCount(event.index)} is applied`;
  if (event.type === 'messageIgnored')
    return `ignores “${inWords(event.message)}” from ${event.from}: ${event.reason}`;
  if (event.type === 'roleChanged' && event.to === 'follower') return `becomes a follower: ${event.reason}`;
  return undefined;
}

function describeActivity({ received: [first], sent, inputs, state }: Step): string {
  if (first !== undefined) return `receives “${messageName(first.message)}” from ${first.message.from}`;
  if (sent[0] !== undefined) {
    const { message } = sent[0];
    const receivers = new Set(
      sent.filter((each) => each.message.type === message.type).map((each) => each.message.to),
    );
    return `${inputs.includes('saved') ? 'completes a save and ' : ''}sends “${messageName(message)}” to ${[...receivers].join(', ')}`;
  }
  if (inputs.includes('applied')) return `has applied the log up to index ${formatCount(state.appliedIndex)}`;
  return inputs.includes('saved') ? 'completes a save' : 'updates its state';
}
