/**
 * Says what each mark means for a start, a backup from disks and a recovery of the quorum. The node and all offline
 * commands read this table, and have no list of their own. `marks.ts` stores only marks that have a row here.
 */
import { type NodeId, SynodError } from '@synod/core';
import type { UnprefixedMark } from '@synod/storage-wal';
import {
  DataLostError,
  EpochEndedError,
  IncarnationLostError,
  RecoveryRefusedError,
} from '../contracts/errors.js';

/** A mark that casts no doubt on the disk. */
interface Note {
  readonly start: 'serves';
  readonly backup: readonly [];
  readonly recovery: 'removes' | 'keeps';
}

/** A mark that says that the disk cannot be used as it is. */
interface Doubt {
  /** With `repairs`, the node runs, so that its peers can repair or confirm its data. */
  readonly start: 'refuses' | 'repairs';
  readonly backup: readonly BackupLimit[];
  /** `clearMark` removes each mark that refuses a recovery, so that the last disk of a cluster can always be used. */
  readonly recovery: 'removes' | 'refuses';
  /** Code of the errors that the mark causes. */
  readonly code: string;
  readonly meaning: string;
  /** What to do if an offline command refuses the disk. */
  readonly wayOut: string;
  /** Returns the error of a refused start. Default: {@link markRefusal}. */
  readonly startError?: (id: NodeId, text: string) => SynodError;
}

/** How a mark restricts a backup from disks. */
type BackupLimit =
  /** The disk does not count towards the majority. */
  | 'noVote'
  /** The state must come from another disk. */
  | 'noState'
  /** Another cluster has gone on, so no backup with this disk is complete. Its log may still be the longest. */
  | 'incomplete';

/** A doubt that a disk records. */
export interface FoundDoubt extends Doubt {
  readonly name: MarkName;
  /** Content of the mark. */
  readonly text: string;
}

const clearMark = 'see "synod wal clear-mark --help"';
const lacksData = {
  start: 'refuses',
  backup: ['noVote'],
  recovery: 'refuses',
  wayOut: `use the other nodes or a backup, and replace this node. If the mark is wrong, or no other data is left, ${clearMark}`,
} as const;
const hasRival = {
  start: 'refuses',
  backup: ['incomplete'],
  recovery: 'refuses',
  wayOut: `use the cluster that has gone on. To give up its newer writes instead, stop its nodes and ${clearMark}`,
} as const;
const note = { start: 'serves', backup: [], recovery: 'removes' } as const;

/**
 * The row of each mark, with a comment on its content. If a disk has several doubts, the first is reported. The name of
 * a new mark must begin with `synod-`, so that the storage can tell its file from those of the application.
 */
export const markTable = {
  /** Why the disk is known to lack acknowledged data. */
  lost: {
    ...lacksData,
    code: 'DATA_LOST',
    meaning: 'the disk lacks data that the node had acknowledged',
    startError: (id, reason) => new DataLostError(id, reason),
  },
  /** The member that has shown this recovered node that the former cluster had a leader. */
  outlived: {
    ...hasRival,
    code: 'RECOVERY_REFUSED',
    meaning: 'the node was recovered, but its former cluster has gone on',
    startError: (id, peer) => new RecoveryRefusedError(id, peer),
  },
  /** The member whose recovery has replaced this node's cluster. */
  superseded: {
    ...hasRival,
    code: 'EPOCH_ENDED',
    meaning: 'a recovered node has replaced the cluster of this node',
    startError: (id, peer) => new EpochEndedError(id, peer),
  },
  /** The peer that remembers this node with another storage. */
  wiped: {
    ...lacksData,
    code: 'INCARNATION_LOST',
    meaning: 'the peers know the node by another disk',
    startError: (id, peer) =>
      new IncarnationLostError(id, peer, `${peer} has recorded another incarnation of ${id}`),
  },
  /** Set by the storage when a recovery opens it. */
  recovering: {
    start: 'refuses',
    backup: ['noVote'],
    recovery: 'removes',
    code: 'RECOVERY_INTERRUPTED',
    meaning: 'a recovery of the quorum was interrupted',
    wayOut: 'repeat it, with recoverQuorum() or "synod recover-quorum --data DIR --yes"',
  },
  /** The log index at which this node's state differed from that of the other nodes. */
  diverged: {
    start: 'repairs',
    backup: ['noVote', 'noState'],
    recovery: 'refuses',
    code: 'STATE_DIVERGED',
    meaning: 'the state of the node differs from that of the other nodes',
    wayOut: `use the other nodes or a backup, and repair this node as "synod explain" says. If you want this state, or no other is left, ${clearMark}`,
  },
  /** The log index at which voters differed without a majority. */
  disputed: {
    start: 'repairs',
    backup: ['noState'],
    recovery: 'removes',
    code: 'STATE_DISPUTED',
    meaning: 'the voters have different states, and no majority agrees',
    wayOut:
      'start the nodes and follow "synod explain", or run "synod recover-quorum" on a copy of the directory that you want to keep',
  },
  /** A description of the damage to the log while it is being repaired. Set by the storage. */
  damaged: {
    start: 'repairs',
    backup: ['noVote'],
    recovery: 'removes',
    code: 'STORAGE_CORRUPT',
    meaning: 'the log was damaged, and its repair is not complete',
    wayOut:
      'start the node, which repairs its log from its peers. If no majority is intact, see "synod recover-quorum --help"',
  },
  /** The epoch before the last recovery. Only its presence counts, so damage to it is harmless. */
  'former-epochs': { ...note, recovery: 'keeps' },
  /** The members and their addresses before the last recovery. */
  'former-members': { ...note, recovery: 'keeps' },
  /** The address at which the node has begun to serve after its last recovery. */
  'recovery-served': note,
  /** The prefix of the epoch, if data was loaded before the first start. */
  'seeded-epoch': note,
  /** Set if the node was started with other nodes before its admission. */
  'has-peers': note,
  /** The accepted address of each peer. */
  'peer-addresses': note,
  /** The number of durable writes that each peer has reported. */
  'peer-writes': note,
  /** Other processes that ran under this node's id, and made writes that this storage lacks. */
  disowned: note,
  /** Set if a machine with kept state has started with this storage in the current epoch. */
  'synod-kept-state': note,
  /** Set by the key-value store while its users must log in. */
  'auth-enabled': note,
  /** The leases that the key-value store leaves to expire after a restart. */
  'leases-left': note,
  /** Set by the key-value store for a moment, so that the storage releases a part of its reserved space. */
  'making-room': note,
} as const satisfies Record<UnprefixedMark | `synod-${string}`, Note | Doubt>;

/** Name of a mark. */
export type MarkName = keyof typeof markTable;

/** Name of a mark that keeps a node from starting. */
export type StoppingMark = {
  [Name in MarkName]: (typeof markTable)[Name]['start'] extends 'refuses' ? Name : never;
}[MarkName];

/** The marks of a disk. */
type MarkTexts = { get(name: MarkName): string | undefined };

const rows = Object.entries(markTable) as readonly [MarkName, Note | Doubt][];

/** Returns the doubts among the marks of a disk, in the order of the table. */
export function doubtsOf(marks: MarkTexts): readonly FoundDoubt[] {
  return rows.flatMap(([name, row]) => {
    const text = marks.get(name);
    return text === undefined || row.start === 'serves' ? [] : { ...row, name, text };
  });
}

/** Returns the error of a node whose marks keep it from starting, if they do. */
export function startRefusal(id: NodeId, marks: MarkTexts): SynodError | undefined {
  const doubt = doubtsOf(marks).find(({ start }) => start === 'refuses');
  return doubt && (doubt.startError?.(id, doubt.text) ?? markRefusal(id, doubt));
}

/**
 * Returns the error with which an offline command refuses a disk.
 *
 * @param disk - The node or its directory.
 */
export function markRefusal(disk: string, { name, code, meaning, wayOut }: FoundDoubt): SynodError {
  return new SynodError({ code, message: `${disk} has the mark "${name}", because ${meaning}: ${wayOut}` });
}

/** Returns whether a mark still holds in the epoch that a recovery begins. */
export function outlastsRecovery(name: string): boolean {
  return rows.some(([known, { recovery }]) => known === name && recovery === 'keeps');
}
