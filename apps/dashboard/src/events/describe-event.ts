/**
 * Describes events in words. Engines report everything they do, but users want the important changes with their
 * reasons. Events that occur with every write (appends, commits, read barriers) have no description: the log and the
 * chart show them.
 */
import type { EngineEventType } from '@synod/core';
import { formatTerm } from '../formatting.js';
import type { FeedEvent } from '../gateway/cluster-view.js';
import { count, flag, type JsonRecord, record, text } from '../gateway/untrusted.js';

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

type Describe = (
  details: JsonRecord,
  node: string | undefined,
  engine: string | undefined,
) => Sentence | undefined;

const ignored: Describe = () => undefined;
const reportsProblem: Describe = (details) =>
  warning('nodes', `reports: ${text(details, 'message') ?? 'a problem'}`);

const engineEvents: Readonly<Record<EngineEventType, Describe>> = {
  roleChanged: describeRole,
  leaderChanged: describeLeader,
  termChanged: (details, _node, engine) =>
    info('elections', `moves to ${formatTerm(engine, count(details, 'to'))}${because(details)}`),
  campaignStarted: describeCampaign,
  voteAnswered: describeVote,
  voteReceived: ignored,
  entriesAppended: ignored,
  commitAdvanced: ignored,
  readConfirmed: ignored,
  logTruncated: (details) =>
    warning('log', `truncates its log from index ${number(details, 'from')} on${because(details)}`),
  appendRefused: describeRefusedAppend,
  progressChanged: (details) =>
    info(
      'log',
      `${progressVerb(details)} ${name(details, 'peer')} from index ${number(details, 'nextIndex')}${because(details)}`,
    ),
  snapshotOffered: (details) =>
    info(
      'snapshots',
      `offers ${name(details, 'peer')} its snapshot through index ${number(details, 'index')}`,
    ),
  snapshotWanted: (details) =>
    info(
      'snapshots',
      `has no snapshot through index ${number(details, 'index')} for ${name(details, 'peer')} yet`,
    ),
  snapshotInstalled: (details) =>
    info(
      'snapshots',
      `installs a snapshot through index ${position(details, 'at')} from ${name(details, 'from')}`,
    ),
  logDiscarded: describeDiscardedLog,
  dataLossFound: (details) => warning('nodes', `stops participating${because(details)}`),
  membershipChanged: describeMembership,
  transferStarted: (details) =>
    notice('leadership', `transfers leadership to ${name(details, 'to')}${because(details)}`),
  transferEnded: (details) =>
    flag(details, 'stillLeads') === true
      ? warning('leadership', `could not transfer leadership to ${name(details, 'to')}${because(details)}`)
      : undefined,
  messageIgnored: ignored,
};

// Events of the runtime, `@synod/replica`. If an operation has both a start event and an end event, only the end event
// is described.
const runtimeEvents: Readonly<Record<string, Describe>> = {
  saved: ignored,
  applied: ignored,
  snapshotStarted: ignored,
  snapshotSaved: describeSavedSnapshot,
  snapshotAbandoned: (details) =>
    warning('snapshots', `aborts its snapshot through index ${position(details, 'at')}${because(details)}`),
  snapshotFailed: (details) =>
    warning(
      'snapshots',
      `could not take a snapshot through index ${position(details, 'at')}, so its log grows${because(details)}`,
    ),
  commandSkipped: (details) =>
    warning('log', `skips the command at index ${position(details, 'at')}, as configured`),
  snapshotRestored: (details) =>
    info('snapshots', `restores its state from the snapshot through index ${position(details, 'at')}`),
  snapshotSendStarted: ignored,
  snapshotSendEnded: (details) =>
    flag(details, 'delivered') === true
      ? info('snapshots', `has sent its snapshot to ${name(details, 'peer')}`)
      : warning('snapshots', `could not send its snapshot to ${name(details, 'peer')}${because(details)}`),
  snapshotReceiveStarted: ignored,
  snapshotReceiveEnded: (details) =>
    flag(details, 'complete') === true
      ? undefined
      : warning('snapshots', `did not receive the snapshot from ${name(details, 'peer')}${because(details)}`),
  payloadDropped: (details) =>
    warning('log', `drops a message from ${name(details, 'peer')}${because(details)}`),
  peerUp: (details) => {
    const peer = name(details, 'peer');
    return { ...info('nodes', `is connected to ${peer}`), pluralText: `are connected to ${peer}` };
  },
  peerDown: (details) => {
    const peer = name(details, 'peer');
    return { ...info('nodes', `has no connection to ${peer}`), pluralText: `have no connection to ${peer}` };
  },
  acceptedByPeer: ignored,
  admitted: () => ({
    ...info('nodes', 'is admitted to the cluster'),
    pluralText: 'are admitted to the cluster',
  }),
  incarnationCorrected: (details) => info('nodes', `accepts the original disk of ${name(details, 'peer')}`),
  refusedByPeer: (details) =>
    warning('nodes', `is refused by ${name(details, 'peer')}${becauseOfRefusal(details)}`),
  peerRefused: (details) => warning('nodes', `refuses ${name(details, 'peer')}${becauseOfRefusal(details)}`),
  stateDiverged: (details) => {
    const differing = Array.isArray(details.differing)
      ? details.differing.filter((id) => typeof id === 'string')
      : [];
    return warning(
      'nodes',
      `reports a diverged state on ${differing.join(', ') || 'a node'} at index ${number(details, 'index')}`,
    );
  },
  storageFull: () => warning('nodes', 'refuses writes because its disk is full'),
  storageHasSpace: () => notice('nodes', 'accepts writes again because its disk has free space'),
  failed: (details) => warning('nodes', `stops for safety${because(details)}`),
  closed: () => info('nodes', 'closes'),
};

// Events of the write-ahead log and the transport. Routine events have no description.
const storageAndTransportEvents: Readonly<Record<string, Describe>> = {
  segmentCreated: ignored,
  segmentRemoved: ignored,
  entriesMoved: ignored,
  tornTailCut: (details) =>
    warning(
      'log',
      `removes an incomplete record of ${number(details, 'bytes')} bytes from the end of ${name(details, 'file')}`,
    ),
  full: ignored,
  spaceAvailable: ignored,
  listening: ignored,
  dropped: ignored,
  damaged: (details) =>
    warning('nodes', `received corrupt data from ${name(details, 'peer')}${because(details)}`),
};

const gatewayEvents: Readonly<Record<string, Describe>> = {
  nodeHealthy: (details) => aboutPeer(details, notice('nodes', 'is reachable from the gateway')),
  nodeUnhealthy: (details) =>
    aboutPeer(details, warning('nodes', `is unreachable from the gateway${because(details)}`)),
  nodeEjected: (details) =>
    aboutPeer(details, warning('nodes', 'is ejected from load balancing because its responses failed')),
  nodeReturned: (details) => aboutPeer(details, info('nodes', 'gets trial reads again')),
  strategyChanged: (details) => info('nodes', `balances reads with ${name(details, 'strategy')}`),
  gatewayLeaderChanged: describeGatewayLeader,
  writeDelayed: reportsProblem,
  faultInjected: (details) => warning('nodes', `injects a fault${because(details)}`),
  faultHealed: (details) => notice('nodes', `heals a fault${because(details)}`),
};

// Events that a node derives from its own measurements. Each already contains a message that can be shown.
const signalEvents: Readonly<Record<string, Describe>> = {
  processStalled: reportsProblem,
  clockStepped: reportsProblem,
  diskSlow: reportsProblem,
  diskFast: (details) => notice('nodes', `reports${because(details)}`),
  diskFilling: reportsProblem,
  connectionFailed: reportsProblem,
  clientsRefused: reportsProblem,
  writesWait: reportsProblem,
  // The node's card and the findings already show this information.
  waiting: ignored,
};

const byType: ReadonlyMap<string, Describe> = new Map(
  Object.entries({
    ...engineEvents,
    ...runtimeEvents,
    ...storageAndTransportEvents,
    ...gatewayEvents,
    ...signalEvents,
  }),
);

/**
 * Returns the description of an event, or `undefined` if it has none.
 *
 * @param engine - Kind of the engine, such as `raft`.
 */
export function describeEvent(
  event: Pick<FeedEvent, 'type' | 'node' | 'details'>,
  engine?: string,
): Sentence | undefined {
  const describe = byType.get(event.type) ?? ((details: JsonRecord) => describeUnknown(event.type, details));
  return describe(event.details, event.node, engine);
}

function describeRole(
  details: JsonRecord,
  _node: string | undefined,
  engine: string | undefined,
): Sentence | undefined {
  const to = text(details, 'to');
  const term = formatTerm(engine, count(details, 'term'));
  if (to === 'leader') return notice('leadership', `becomes leader of ${term}${because(details)}`);
  if (text(details, 'from') === 'leader') {
    return notice('leadership', `steps down in ${term}${because(details)}`);
  }
  if (to === 'learner') return info('nodes', `becomes a learner, without a vote${because(details)}`);
  // Other events report that the node starts a campaign, and which leader it follows afterwards.
  return undefined;
}

function describeMembership(details: JsonRecord): Sentence {
  const membership = record(details.membership) ?? {};
  const ids = (field: string) => (Array.isArray(membership[field]) ? membership[field] : []).length;
  const outgoing = ids('outgoingVoters');
  const what = `${ids('members')} members from index ${number(details, 'index')} on`;
  const members = outgoing === 0 ? what : `${what}, together with ${outgoing} outgoing voters`;
  return { ...info('nodes', `has ${members}${because(details)}`), pluralText: `have ${members}` };
}

function describeLeader(
  details: JsonRecord,
  node: string | undefined,
  engine: string | undefined,
): Sentence | undefined {
  const leader = text(details, 'leader', 60);
  const term = formatTerm(engine, count(details, 'term'));
  if (leader === node) return undefined;
  const object = leader === undefined ? `no leader in ${term}` : `${leader} in ${term}`;
  return leader === undefined
    ? { ...info('leadership', `has ${object}`), pluralText: `have ${object}` }
    : { ...info('leadership', `follows ${object}`), pluralText: `follow ${object}` };
}

function describeCampaign(
  details: JsonRecord,
  _node: string | undefined,
  engine: string | undefined,
): Sentence {
  const term = formatTerm(engine, count(details, 'term'));
  return flag(details, 'preVote') === true
    ? info('elections', `starts a pre-vote for ${term}${because(details)}`)
    : info('elections', `starts an election in ${term}${because(details)}`);
}

function describeVote(details: JsonRecord, _node: string | undefined, engine: string | undefined): Sentence {
  const candidate = name(details, 'candidate');
  const preVote = flag(details, 'preVote') === true;
  const term = formatTerm(engine, count(details, 'term'));
  if (flag(details, 'granted') === true) {
    return info('elections', `${preVote ? 'pre-votes' : 'votes'} for ${candidate} in ${term}`);
  }
  return warning(
    'elections',
    `refuses ${candidate} ${preVote ? 'a pre-vote' : 'a vote'} in ${term}${because(details)}`,
  );
}

function describeRefusedAppend(details: JsonRecord): Sentence {
  const at = position(details, 'at');
  return info(
    'log',
    `retries from index ${position(details, 'hint')}, because ${name(details, 'peer')} does not have index ${at}`,
  );
}

// The storage reports the snapshot file with an event of the same name. Only the runtime's event has a position, and
// one description is enough.
function describeSavedSnapshot(details: JsonRecord): Sentence | undefined {
  if (details.at === undefined) return undefined;
  const what = `a snapshot through index ${position(details, 'at')}`;
  return { ...info('snapshots', `saves ${what}`), pluralText: `save ${what}` };
}

function describeDiscardedLog(details: JsonRecord): Sentence {
  const what = `the log through index ${position(details, 'through')}`;
  return { ...info('snapshots', `discards ${what}`), pluralText: `discard ${what}` };
}

function describeGatewayLeader(details: JsonRecord): Sentence {
  const leader = text(details, 'leader', 60);
  if (leader === undefined) return warning('leadership', 'has no leader, so writes wait');
  return info('leadership', `now sends writes to ${leader}`);
}

function aboutPeer(details: JsonRecord, sentence: Sentence): Sentence {
  return { ...sentence, about: name(details, 'peer') };
}

// Describes an event that this version does not know: its type in words, and the reason if there is one.
function describeUnknown(type: string, details: JsonRecord): Sentence {
  const words = type
    .replace(/([a-z])([A-Z])/g, '$1 $2')
    .replace(/[-_]/g, ' ')
    .toLowerCase();
  const topic: Topic = words.includes('snapshot') ? 'snapshots' : 'nodes';
  const isTrouble = /fail|refus|lost|drop|corrupt|reject|stopped|exit/.test(words);
  const sentence = `${words}${because(details)}`;
  return isTrouble ? warning(topic, sentence) : info(topic, sentence);
}

function progressVerb(details: JsonRecord): string {
  const state = text(details, 'state');
  if (state === 'replicate') return 'replicates its log to';
  return state === 'snapshot' ? 'sends a snapshot to' : 'probes the log of';
}

function because(details: JsonRecord): string {
  const error = record(details.error) ?? {};
  const reason = text(details, 'reason', 300) ?? text(details, 'message', 300) ?? text(error, 'message', 300);
  return reason === undefined ? '' : `: ${reason}`;
}

function becauseOfRefusal(details: JsonRecord): string {
  const refusal = record(details.refusal);
  return refusal === undefined ? because(details) : because(refusal);
}

function name(details: JsonRecord, field: string): string {
  return text(details, field, 60) ?? 'an unknown node';
}

function number(details: JsonRecord, field: string): string {
  return String(count(details, field) ?? '?');
}

function position(details: JsonRecord, field: string): string {
  const at = record(details[field]);
  return at === undefined ? '?' : number(at, 'index');
}

function info(topic: Topic, sentence: string): Sentence {
  return { topic, text: sentence, severity: 'info' };
}

function warning(topic: Topic, sentence: string): Sentence {
  return { topic, text: sentence, severity: 'warning' };
}

function notice(topic: Topic, sentence: string): Sentence {
  return { topic, text: sentence, severity: 'notice' };
}
