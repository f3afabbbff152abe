/** Describes entries, events, refusals and status in one line of text each. */

import {
  ByteReader,
  type DurableWrite,
  decodeUtf8,
  type EngineEvent,
  type EngineStatus,
  type Entry,
  type LogIndex,
  type LogPosition,
  type Membership,
  type PeerProgress,
  readMembership,
} from '@synod/core';
import { parseArray, parseObject } from '@synod/core/toolkit';

const shownCharactersMax = 24;

/** Formats a log position: `3@2` is index 3 of term 2. */
export function formatPosition(position: LogPosition): string {
  const { index, term } = parseObject(position, 'position');
  return `${index}@${term}`;
}

/** Formats the text of a command. A long one is truncated. */
export function formatCommand(text: string): string {
  return text.length <= shownCharactersMax ? `"${text}"` : `"${text.slice(0, 8)}..." (${text.length} bytes)`;
}

/** Formats an entry with its position, such as `2@1 "x"` or `1@1 noop`. */
export function formatEntry(entry: Entry): string {
  return `${formatPosition(entry)} ${formatContent(entry)}`;
}

/** Formats a list of entries; `nothing` when it is empty. */
export function formatEntries(entries: readonly Entry[]): string {
  parseArray(entries, 'entries');
  return entries.length === 0 ? 'nothing' : entries.map(formatEntry).join(', ');
}

function formatContent(entry: Entry): string {
  switch (entry.kind) {
    case 'command':
      return formatCommand(decodeUtf8(entry.data));
    case 'noop':
      return 'noop';
    case 'membership':
      return `members ${formatMembership(membershipOf(entry))}`;
  }
}

/** Returns the membership in a membership entry. */
export function membershipOf(entry: Entry): Membership {
  return readMembership(new ByteReader(entry.data));
}

/** Formats a membership: voters by name, learners in parentheses, and the voters of the outgoing configuration. */
export function formatMembership({ members, outgoingVoters }: Membership): string {
  const names = members.map(({ id, role }) => (role === 'voter' ? id : `(${id})`)).join(' ');
  return outgoingVoters.length === 0 ? names : `${names}, outgoing ${outgoingVoters.join(' ')}`;
}

/** Describes what a write stores on the disk. */
export function formatWrite(write: DurableWrite, formatHardState: (bytes: Uint8Array) => string): string {
  const parts: string[] = [];
  if (write.discardThrough !== undefined)
    parts.push(`discard through ${formatPosition(write.discardThrough)}`);
  if (write.truncateFrom !== undefined) parts.push(`truncate from ${write.truncateFrom}`);
  if (write.entries.length > 0) parts.push(formatEntries(write.entries));
  if (write.hardState !== undefined) parts.push(formatHardState(write.hardState));
  return parts.length === 0 ? 'nothing' : parts.join('; ');
}

/** Formats a range of indexes. */
function formatRange(from: LogIndex, to: LogIndex): string {
  return from === to ? `${from}` : `${from}..${to}`;
}

/** Describes an event as a phrase that follows the node's name. */
export function describeEvent(event: EngineEvent): string {
  switch (event.type) {
    case 'roleChanged':
      return `changes from ${event.from} to ${event.to} in term ${event.term}: ${event.reason}`;
    case 'termChanged':
      return `changes from term ${event.from} to ${event.to}: ${event.reason}`;
    case 'leaderChanged':
      return event.leader === undefined
        ? `knows no leader in term ${event.term}`
        : `knows ${event.leader} as leader of term ${event.term}`;
    case 'campaignStarted':
      return `requests ${event.preVote ? 'pre-votes' : 'votes'} for term ${event.term}`;
    case 'voteAnswered': {
      const verb = event.granted ? 'grants' : 'refuses';
      return `${verb} ${event.candidate} its ${vote(event.preVote)} for term ${event.term}: ${event.reason}`;
    }
    case 'voteReceived':
      return `receives a ${event.granted ? '' : 'refused '}${vote(event.preVote)} from ${event.voter}`;
    case 'commitAdvanced':
      return `commits ${formatRange(event.from + 1, event.to)}`;
    case 'readConfirmed':
      return `confirms ${event.reads === 1 ? '1 read' : `${event.reads} reads`} at ${event.index}`;
    case 'membershipChanged':
      return `uses the membership ${formatMembership(event.membership)} from index ${event.index} on: ${event.reason}`;
    case 'transferStarted':
      return `starts a leadership transfer to ${event.to}: ${event.reason}`;
    case 'transferEnded': {
      const end = event.stillLeads ? 'remains leader' : 'is no longer leader';
      return `ends the leadership transfer to ${event.to} and ${end}: ${event.reason}`;
    }
    case 'entriesAppended':
      return `appends ${formatRange(event.from, event.to)}`;
    case 'logTruncated':
      return `truncates its log from ${event.from} on: ${event.reason}`;
    case 'logDiscarded':
      return `discards its log through ${formatPosition(event.through)}`;
    case 'appendRefused':
      return `gets a refusal from ${event.peer}, whose log has no ${formatPosition(event.at)} and may match at ${formatPosition(event.hint)}`;
    case 'progressChanged':
      return `changes the progress of ${event.peer} to ${event.state}, next index ${event.nextIndex}: ${event.reason}`;
    case 'snapshotOffered':
      return `offers ${event.peer} the snapshot at ${event.index}`;
    case 'snapshotWanted':
      return `has no snapshot through ${event.index} or later for ${event.peer}, which requests one`;
    case 'snapshotInstalled':
      return `replaces its log by the snapshot ${formatPosition(event.at)} of ${event.from}`;
    case 'dataLossFound':
      return `no longer takes part: ${event.reason}`;
    case 'logRepaired':
      return `has repaired its log through ${event.through}`;
    case 'messageIgnored':
      return `ignores ${event.message} from ${event.from}: ${event.reason}`;
    default:
      return describeOtherEvent(event);
  }
}

function vote(preVote: boolean): string {
  return preVote ? 'pre-vote' : 'vote';
}

/** Fallback for event types that have no description of their own. Lists the event's name and fields. */
function describeOtherEvent({ type, ...fields }: EngineEvent): string {
  const text = Object.entries(fields).map(([name, value]) => `${name} ${formatValue(value)}`);
  return `${type}: ${text.join(', ')}`;
}

function formatValue(value: unknown): string {
  return typeof value === 'string' ? value : (JSON.stringify(value) ?? 'none');
}

/** Describes a node's status: role, term, leader, log and indexes. */
export function describeStatus(status: EngineStatus): string {
  const { role, term, leader, firstIndex, lastIndex, durableIndex, commitIndex, appliedIndex } = status;
  const log = lastIndex < firstIndex ? `empty after ${lastIndex}` : formatRange(firstIndex, lastIndex);
  const disk = durableIndex === lastIndex ? '' : `, durable ${durableIndex}`;
  const lease =
    status.leaseTicksLeft === undefined ? '' : `; lease valid for ${status.leaseTicksLeft} more ticks`;
  return (
    `${role} in term ${term}, leader ${leader ?? 'unknown'}; ` +
    `log ${log}${disk}; commit ${commitIndex}, applied ${appliedIndex}${lease}`
  );
}

/** Describes a leader's replication state for a peer. */
export function describeProgress({ id, state, matchIndex, nextIndex, inFlight }: PeerProgress): string {
  const inFlightText = inFlight === 0 ? '' : `, ${inFlight} in flight`;
  return `progress of ${id}: ${state}, match ${matchIndex}, next ${nextIndex}${inFlightText}`;
}
