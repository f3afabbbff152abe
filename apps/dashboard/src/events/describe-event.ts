/**
 * Describes events in words, for the dashboard's timeline. Many events arrive from the gateway with the node's log
 * message, which serves as their text. Events of the consensus engines get their texts here, because the playground and
 * the recording viewer run engines in the browser, without a gateway.
 *
 * Events that occur with every write have no description, because the log panel and the charts already show writes.
 */
import type { EngineEvent, EngineKind, LogPosition } from '@synod/core';
import { formatBallots, formatTerm } from '../formatting.js';

/** Topic of a description, by which the timeline can be filtered. */
export type Topic = 'leadership' | 'elections' | 'snapshots' | 'log' | 'nodes';

/** All topics with their labels, in the order of the filter. */
export const topics: readonly { readonly topic: Topic; readonly label: string }[] = [
  { topic: 'leadership', label: 'Leadership' },
  { topic: 'elections', label: 'Elections' },
  { topic: 'snapshots', label: 'Snapshots' },
  { topic: 'log', label: 'Log' },
  { topic: 'nodes', label: 'Nodes' },
];

/** Description of one event. */
export interface Sentence {
  readonly topic: Topic;
  /** Node that the event is about, if a different node reported the event. */
  readonly about?: string;
  /** Text without the subject, such as `votes for n2 in term 5`. */
  readonly text: string;
  /** Plural form, used when the same event of several nodes is shown in one line, such as `follow n2 in term 5`. */
  readonly pluralText?: string;
  /** Determines the style. */
  readonly severity: 'notice' | 'warning' | 'info';
}

/** The other events that this file handles: those of the gateway, and some node events from outside the engine. */
type OtherEvent =
  | { readonly type: 'nodeHealthy'; readonly peer: string }
  | { readonly type: 'nodeUnhealthy'; readonly peer: string; readonly reason: string }
  | { readonly type: 'nodeEjected'; readonly peer: string }
  | { readonly type: 'nodeReturned'; readonly peer: string }
  | { readonly type: 'strategyChanged'; readonly strategy: string }
  | { readonly type: 'faultInjected'; readonly message: string }
  | { readonly type: 'faultHealed'; readonly message: string }
  | { readonly type: 'snapshotSaved'; readonly at?: LogPosition }
  | {
      readonly type: 'snapshotSendEnded';
      readonly peer: string;
      readonly delivered: boolean;
      readonly reason?: string;
    }
  | { readonly type: 'payloadDropped'; readonly peer: string; readonly reason: string }
  | { readonly type: 'waiting' };

type KnownEvent = EngineEvent | OtherEvent;
type EventOf<Type extends KnownEvent['type']> = Extract<KnownEvent, { type: Type }>;

interface Context {
  /** The node that reported the event. */
  readonly node: string;
  /** The event's formatted term, such as `term 5` or `ballot 3.1`. */
  readonly term: string;
  readonly engine: EngineKind | undefined;
}

type Describe<Event> = (event: Event, context: Context) => Sentence | undefined;

const info = sentenceOf('info');
const warning = sentenceOf('warning');
const notice = sentenceOf('notice');
const ignored = () => undefined;
const progressVerbs = {
  replicate: 'replicates its log to',
  snapshot: 'sends a snapshot to',
  probe: 'probes the log of',
};

const descriptions: { readonly [Type in KnownEvent['type']]: Describe<EventOf<Type>> } = {
  roleChanged: describeRole,
  leaderChanged: describeLeader,
  termChanged: ({ to, reason }, { engine }) =>
    info('elections', `moves to ${formatTerm(engine, to)}: ${reason}`),
  campaignStarted: ({ preVote, reason }, { term }) =>
    info('elections', `starts ${preVote ? 'a pre-vote for' : 'an election in'} ${term}: ${reason}`),
  voteAnswered: ({ candidate, preVote, granted, reason }, { term }) =>
    granted
      ? info('elections', `${preVote ? 'pre-votes' : 'votes'} for ${candidate} in ${term}`)
      : warning(
          'elections',
          `refuses ${candidate} ${preVote ? 'a pre-vote' : 'a vote'} in ${term}: ${reason}`,
        ),
  voteReceived: ignored,
  entriesAppended: ignored,
  commitAdvanced: ignored,
  readConfirmed: ignored,
  messageIgnored: ignored,
  logTruncated: ({ from, reason }) => warning('log', `truncates its log from index ${from} on: ${reason}`),
  appendRefused: ({ peer, at, hint }) =>
    info('log', `retries from index ${hint.index}, because ${peer} does not have index ${at.index}`),
  progressChanged: ({ peer, state, nextIndex, reason }) =>
    info('log', `${progressVerbs[state]} ${peer} from index ${nextIndex}: ${reason}`),
  snapshotOffered: ({ peer, index }) =>
    info('snapshots', `offers ${peer} its snapshot through index ${index}`),
  snapshotWanted: ({ peer, index }) =>
    info('snapshots', `has no snapshot through index ${index} for ${peer} yet`),
  snapshotInstalled: ({ at, from }) =>
    info('snapshots', `installs a snapshot through index ${at.index} from ${from}`),
  logDiscarded: ({ through }) =>
    info('snapshots', `discards the log through index ${through.index}`, 'discard'),
  dataLossFound: ({ reason }) => warning('nodes', `stops participating: ${reason}`),
  logRepaired: ({ through }) =>
    info('nodes', `has repaired its log through index ${through}, and votes again`),
  membershipChanged: ({ membership: { members, outgoingVoters = [] }, index, reason }) => {
    const outgoing =
      outgoingVoters.length === 0 ? '' : `, together with ${outgoingVoters.length} outgoing voters`;
    return info(
      'nodes',
      `has ${members.length} members from index ${index} on${outgoing}: ${reason}`,
      'have',
    );
  },
  transferStarted: ({ to, reason }) => notice('leadership', `transfers leadership to ${to}: ${reason}`),
  transferEnded: ({ to, stillLeads, reason }) =>
    stillLeads ? warning('leadership', `could not transfer leadership to ${to}: ${reason}`) : undefined,

  // Both the storage and the node emit `snapshotSaved`. Show only the node's event, which is the one that has `at`.
  snapshotSaved: ({ at }) => at && info('snapshots', `saves a snapshot through index ${at.index}`, 'save'),
  snapshotSendEnded: ({ peer, delivered, reason }) =>
    delivered
      ? info('snapshots', `has sent its snapshot to ${peer}`)
      : warning('snapshots', `could not send its snapshot to ${peer}: ${reason}`),
  payloadDropped: ({ peer, reason }) => warning('log', `drops a message from ${peer}: ${reason}`),
  // The dashboard already shows why a node is waiting, on the node's card and in the diagnosis at the top.
  waiting: ignored,

  nodeHealthy: ({ peer }) => ({ about: peer, ...notice('nodes', 'is reachable from the gateway') }),
  nodeUnhealthy: ({ peer, reason }) => ({
    about: peer,
    ...warning('nodes', `is unreachable from the gateway: ${reason}`),
  }),
  nodeEjected: ({ peer }) => ({
    about: peer,
    ...warning('nodes', 'is ejected from load balancing because its responses failed'),
  }),
  nodeReturned: ({ peer }) => ({ about: peer, ...info('nodes', 'gets trial reads again') }),
  strategyChanged: ({ strategy }) => info('nodes', `balances reads with ${strategy}`),
  faultInjected: ({ message }) => warning('nodes', `injects a fault: ${message}`),
  faultHealed: ({ message }) => notice('nodes', `heals a fault: ${message}`),
};

/** An event. The gateway may have added `line`, the message that the node logs for the event. */
interface ReportedEvent {
  readonly type: string;
  readonly term?: number;
  readonly line?: { readonly level: string; readonly message: string };
}

/** Returns the description of an event, or `undefined` if it has none. */
export function describeEvent(
  { node, event }: { readonly node: string; readonly event: ReportedEvent },
  engine?: EngineKind,
): Sentence | undefined {
  const { type, term, line } = event;
  if (Object.hasOwn(descriptions, type)) {
    const describe: Describe<ReportedEvent> = Reflect.get(descriptions, type);
    return describe(event, { node, term: formatTerm(engine, term), engine });
  }
  if (line === undefined) return undefined;
  const topic = type.startsWith('snapshot') ? 'snapshots' : 'nodes';
  return (line.level === 'info' ? info : warning)(topic, `reports: ${line.message}`, 'report');
}

function describeRole({ from, to, reason }: EventOf<'roleChanged'>, { term }: Context): Sentence | undefined {
  if (to === 'leader') return notice('leadership', `becomes leader of ${term}: ${reason}`);
  if (from === 'leader') return notice('leadership', `steps down in ${term}: ${reason}`);
  // Becoming a candidate or a follower needs no line, because `campaignStarted` and `leaderChanged` usually report it.
  return to === 'learner' ? info('nodes', `becomes a learner, without a vote: ${reason}`) : undefined;
}

function describeLeader({ leader }: EventOf<'leaderChanged'>, { node, term }: Context): Sentence | undefined {
  if (leader === undefined) return info('leadership', `has no leader in ${term}`, 'have');
  return leader === node ? undefined : info('leadership', `follows ${leader} in ${term}`, 'follow');
}

/**
 * Returns a function that creates sentences of one severity. If it is given a `pluralVerb`, it builds `pluralText` by
 * replacing the first word of `text`: "follows n2" becomes "follow n2".
 */
function sentenceOf(severity: Sentence['severity']) {
  return (topic: Topic, text: string, pluralVerb?: string): Sentence => {
    const sentence = { topic, text: formatBallots(text), severity };
    if (pluralVerb === undefined) return sentence;
    return { ...sentence, pluralText: sentence.text.replace(/^\w+/, pluralVerb) };
  };
}
