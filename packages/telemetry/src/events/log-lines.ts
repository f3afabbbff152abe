/** The log of a node. Turns events into lines with a level and a sentence, formatted for a terminal or as JSON. */

import type { EventDocument } from '../documents/status-documents.js';
import { describeTlsError } from './causes.js';
import type { FeedEvent } from './event-feed.js';

type Event = EventDocument['event'];

/** What is printed for an event. */
export interface LogLine {
  readonly level: LogLevel;
  readonly message: string;
}

/** The levels, from most to least output. */
export const logLevels = ['debug', 'info', 'warn', 'error'] as const;

/** Importance of a line. */
export type LogLevel = (typeof logLevels)[number];

/** Holds the lowest level that is printed. */
export interface LogThreshold {
  level: LogLevel;
}

/** Messages that appear both in the log and in the `problems` of a node's status. */
export const storageIsFull =
  'the disk is full: only reads, elections and deletions are possible. Free some space or enlarge the disk; the node then accepts writes again without a restart';
export const snapshotsFail = 'the log grows because snapshots fail';

const rejected = 'rejected a connection from {remote} to the peer port: {reason}';

/** Level and sentence by type of event. `{name}` stands for a field of the event. */
type Sentences = Readonly<Record<string, readonly [LogLevel, string]>>;

/** Events that operators must know about. `synod demo` and the gateway print no regular log, but they do print these. */
const notices: Sentences = {
  storageFull: ['warn', storageIsFull],
  storageHasSpace: ['info', 'the disk has free space again'],
  snapshotFailed: ['warn', `${snapshotsFail}: {reason}`],
  stateDiverged: [
    'warn',
    'the state of {differing} differs from that of the other nodes. "synod explain" shows the remedy',
  ],
  backupFailed: ['warn', 'a scheduled backup has failed: {reason}'],
  nodeMismatch: ['warn', '{message}'],
  peerCertificateRefused: ['warn', '{message}'],
  certificateExpires: ['warn', '{message}'],
  certificateExpired: ['warn', '{message}'],
  certificateRefused: ['warn', 'a renewed certificate is invalid, so the old one remains in use: {reason}'],
};

const sentences: Sentences = {
  ...notices,
  started: ['info', '{message}'],
  waiting: ['warn', '{message}'],
  unprotected: ['warn', '{message}'],
  quotaTooLarge: ['warn', '{message}'],
  waitingEnded: ['info', '{message}'],
  admitted: ['info', 'admitted by its peers'],
  stopped: ['info', 'stopped'],
  failed: ['error', 'failed: {reason}'],
  dataLossFound: ['error', 'data was lost: {reason}'],
  damageFound: ['error', 'found damage on its disk, and repairs it: {reason}'],
  logRepaired: ['info', 'has repaired its log through index {through}, and votes again'],
  campaignStarted: ['info', 'starts an election for term {term}: {reason}'],
  transferStarted: ['info', 'transfers the leadership to {to}: {reason}'],
  membershipChanged: ['info', 'the members changed at index {index}: {reason}'],
  wantedVotersWait: ['info', '{reason}'],
  wantedVotersDone: ['info', 'the list of peers has taken effect: the voters are {voters}'],
  peerUp: ['info', 'connected to {peer}'],
  peerDown: ['warn', 'lost the connection to {peer}: {reason}'],
  connectionFailed: ['warn', '{message}'],
  peerRefused: ['warn', 'refused {peer} ({refusal.code}): {refusal.reason}'],
  incarnationCorrected: ['warn', 'accepts {peer} again: it runs on the disk that the log names for its id'],
  refusedByPeer: ['warn', 'refused by {peer} ({refusal.code}): {refusal.reason}'],
  connectionRejected: ['warn', rejected],
  damaged: ['warn', 'received damaged data from {peer}: {reason}'],
  callbackFailed: ['warn', '{callback} of the transport failed: {reason}'],
  migrationFailed: ['warn', '{message}'],
  listenerFailed: ['error', 'the peer port failed: {reason}'],
  certificateRenewed: ['info', 'the certificate of the {use} was renewed'],
  backupSaved: ['info', 'wrote the backup {file}'],
  findingBegan: ['warn', '{message}'],
  findingEnded: ['info', '{message}'],
  tornTailCut: ['warn', 'removed {bytes} bytes of an unacknowledged write from {file}'],
  snapshotSendStarted: ['info', 'sends a snapshot of {bytes} bytes to {peer}'],
  snapshotInstalled: ['info', 'installed the snapshot at index {at.index} from {from}'],
  recordingStarted: ['info', 'records its steps in {directory}'],
  recordingPaused: ['warn', 'the recording is paused and will be retried: {reason}'],
  recordingStopped: ['warn', 'the recording has stopped: {reason}'],
  processStalled: ['warn', '{message}'],
  clockStepped: ['warn', '{message}'],
};

/** Returns whether lines of a level are printed. */
export function isEnabled(level: LogLevel, threshold: LogThreshold): boolean {
  return logLevels.indexOf(level) >= logLevels.indexOf(threshold.level);
}

/** Returns the log level and the sentence for an event. Events without a sentence have the level `debug`. */
export function logLineOf(event: Event): LogLine {
  const { level, message } = describe(event);
  return {
    level,
    message: typeof event.repeats === 'number' ? `${message} (${event.repeats} times)` : message,
  };
}

/** Returns whether an event is logged as a warning or an error. */
export function isWarning(event: Event): boolean {
  const [level = 'debug'] = sentenceOf(event) ?? [];
  return level === 'warn' || level === 'error';
}

/** Returns the console line for an event that is always printed; `undefined` for all other events. */
export function noticeOf(event: Event): string | undefined {
  if (!Object.hasOwn(notices, event.type)) return undefined;
  const { level, message } = describe(event);
  return `${level === 'warn' ? 'warning' : 'notice'} ${message}`;
}

/** Returns the notice or error in a line that a node printed; `undefined` for the other lines of its log. */
export function noticeInLine(line: string): string | undefined {
  if (line.startsWith('error ')) return line;
  try {
    const fields = JSON.parse(line);
    return noticeOf({ ...fields, type: String(fields.event) });
  } catch {
    return undefined;
  }
}

/** Formats a line for people. Replaces control characters, because text from a peer could contain them. */
export function formatText({ timeMs, node, event }: FeedEvent, { level, message }: LogLine): string {
  const time = new Date(timeMs).toISOString().slice(11);
  return `${time} ${level.toUpperCase().padEnd(5)} ${node} ${event.type}  ${message.replaceAll(/\p{Cc}+/gu, ' ')}`;
}

/** Formats a line as JSON, with the fields of the event. */
export function formatJson({ timeMs, node, event }: FeedEvent, { level, message }: LogLine): string {
  const { type, ...fields } = event;
  const head = { time: new Date(timeMs).toISOString(), level, node, event: type, message };
  // `head` is spread twice: first to put its keys in front, then to override event fields of the same name.
  return JSON.stringify({ ...head, ...fields, ...head });
}

function describe(event: Event): LogLine {
  const sentence = sentenceOf(event);
  if (sentence === undefined) return { level: 'debug', message: JSON.stringify(event) };
  const valueAt = (_: string, path: string): string =>
    String(path.split('.').reduce<unknown>((value, name) => Object(value)[name], event));
  return { level: sentence[0], message: sentence[1].replaceAll(/\{([\w.]+)\}/g, valueAt) };
}

function sentenceOf(event: Event): readonly [LogLevel, string] | undefined {
  const { type } = event;
  if (type === 'wantedVotersDone' && Object(event.voters).length === 2)
    return ['warn', 'the only voters are {voters}, so the cluster stops if either fails: list three peers'];
  if (type === 'leaderChanged')
    return [
      'info',
      event.leader === undefined ? 'the leader is unknown' : 'the leader is {leader} in term {term}',
    ];
  if (type === 'roleChanged' && event.to === 'leader') return ['info', 'elected for term {term}: {reason}'];
  if (type === 'roleChanged' && event.from === 'leader') return ['warn', 'stepped down: {reason}'];
  if (type === 'campaignStarted' && event.preVote === true) return ['info', 'asks for pre-votes: {reason}'];
  if (type === 'connectionRejected' && typeof event.tlsError === 'string') {
    const what = event.isCertificateRefused ? 'its certificate is refused with ' : '';
    return ['warn', `${rejected}: ${what}${describeTlsError(event.tlsError)}`];
  }
  if (type === 'failed' && 'error' in event) return ['error', 'the storage failed: {error}'];
  return sentences[type];
}
