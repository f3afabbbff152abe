/** Describes Raft and Multi-Paxos messages in words, using the terminology of the papers on these protocols. */
import { decodeUtf8, type Entry } from '@synod/core';
import { formatBallot, type MultiPaxosMessage } from '@synod/paxos';
import type { RaftMessage } from '@synod/raft';
import { formatBytes } from '../formatting.js';

const itemsMax = 4;
const textBytesMax = 40;
/** The `slot` of a `prepare` that requests no votes. */
const noSlot = 0;

/** Describes a message of Raft. */
export function describeRaftMessage(message: RaftMessage): string {
  switch (message.type) {
    case 'requestVote':
      return `${message.preVote ? 'pre-vote request' : 'vote request'} for term ${message.term}; last entry: index ${message.lastLogIndex}, term ${message.lastLogTerm}`;
    case 'vote':
      return `${message.preVote ? 'pre-vote' : 'vote'} ${message.granted ? 'granted' : 'refused'}`;
    case 'appendEntries': {
      const { prevLogIndex, prevLogTerm, commitIndex } = message;
      const what =
        message.entries.length === 0 ? 'append without entries' : `append ${values(message.entries)}`;
      return `${what}; previous entry: index ${prevLogIndex}, term ${prevLogTerm}; commit index ${commitIndex}`;
    }
    case 'appendAccepted':
      return `append accepted; match index ${message.matchIndex}`;
    case 'appendRefused':
      return `append refused: the logs differ at index ${message.refusedIndex}; they may match at index ${message.hintIndex}, term ${message.hintTerm}`;
    case 'heartbeat':
      return `heartbeat of term ${message.term}; commit index ${message.commitIndex}`;
    case 'heartbeatAnswer':
      return `heartbeat answer in term ${message.term}`;
    case 'installSnapshot':
      return `snapshot up to index ${message.meta.index}`;
    case 'readRequest':
      return 'request for a read index';
    case 'readAnswer':
      return message.index === undefined ? 'read request refused' : `read index ${message.index}`;
    case 'timeoutNow':
      return 'request to start an election now, to transfer the leadership';
  }
}

/** Describes a message of Multi-Paxos. */
export function describePaxosMessage(message: MultiPaxosMessage): string {
  switch (message.type) {
    case 'probe':
      return `probe: would you promise a new ballot? Decided up to slot ${message.decided}`;
    case 'probeAnswer':
      return `${message.willing ? 'yes' : 'no'}; decided up to slot ${message.decided}, voted up to slot ${message.last}`;
    case 'nominate':
      return message.transfer
        ? 'request to campaign, to transfer the leadership'
        : 'request to campaign, because the receiver has more votes or decisions';
    case 'prepare':
      return message.slot === noSlot
        ? `request to wait: ballot ${formatBallot(message.ballot)} still needs the votes of other nodes`
        : `prepare, ballot ${formatBallot(message.ballot)}, for all slots from ${message.slot}`;
    case 'promise': {
      const votes = message.votes.map(
        (vote) => `${value(vote.entry)} in ballot ${formatBallot(vote.ballot)}`,
      );
      const withoutVotes = message.next === undefined ? 'none' : 'sent earlier';
      return `promise, ballot ${formatBallot(message.ballot)}; votes: ${list(votes) || withoutVotes}`;
    }
    case 'nack':
      return `ballot ${formatBallot(message.refused)} refused: ballot ${formatBallot(message.ballot)} was promised`;
    case 'accept':
      return message.entries.length === 0
        ? `decided up to slot ${message.decided}`
        : `accept, ballot ${formatBallot(message.ballot)}: ${values(message.entries)}; decided up to slot ${message.decided}`;
    case 'accepted': {
      const slots = message.ranges.map(({ from, through }) =>
        from === through ? from : `${from} to ${through}`,
      );
      const voted =
        slots.length === 0
          ? ''
          : `accepted, ballot ${formatBallot(message.ballot)}, slot ${slots.join(', ')}; `;
      return `${voted}decided up to slot ${message.decided}`;
    }
    case 'heartbeat':
      return `heartbeat, ballot ${formatBallot(message.ballot)}; decided up to slot ${message.decided}`;
    case 'heartbeatAnswer':
      return `heartbeat answer; decided up to slot ${message.decided}`;
    case 'installSnapshot':
      return `snapshot up to slot ${message.meta.index}`;
    case 'learn':
      return `request for decisions from slot ${message.slot} on`;
    case 'learned':
      return `decided: ${values(message.entries)}`;
    case 'readRequest':
    case 'votesRequest':
      return 'request for a read barrier';
    case 'readAnswer':
      return message.index === undefined ? 'read request refused' : `read barrier at slot ${message.index}`;
    case 'votesAnswer':
      return `voted up to slot ${message.last}`;
  }
}

/**
 * Labels an entry. A command shows its text if it is short printable ASCII, or else its size. Other entries show
 * their kind.
 */
export function describeEntry({ kind, data }: Entry): string {
  if (kind !== 'command') return kind;
  const isText = data.length <= textBytesMax && data.every((byte) => byte >= 0x20 && byte < 0x7f);
  return isText ? decodeUtf8(data) : formatBytes(data.length);
}

function values(entries: readonly Entry[]): string {
  return list(entries.map(value));
}

function value(entry: Entry): string {
  return `${entry.index} = ${describeEntry(entry)}`;
}

function list(items: readonly string[]): string {
  const more = items.length > itemsMax ? ` and ${items.length - itemsMax} more` : '';
  return items.slice(0, itemsMax).join(', ') + more;
}
