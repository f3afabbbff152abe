/**
 * Size limits that the replicas of a group compare with each other. The limits may differ, so that they can be raised
 * one node at a time. But no node may send more than another one accepts: an entry that the leader has accepted and a
 * follower cannot store would block the group permanently or stop the follower.
 */
import { type EngineLimits, entryBytes, type NodeId } from '@synod/core';
import type { SharedSettings } from './host-payload.js';
import type { ReplicaSettings } from './limits.js';

/** Default maximum size of the entries in one engine message, in bytes. */
const batchBytesMax = 1024 * 1024;

/** Names of the sizes in the shared settings: the maximum size that a node sends, and the one that it accepts. */
const pairs = [
  {
    sent: 'entryBytesSent',
    taken: 'entryBytesTaken',
    what: 'entries',
    remedy: "raise the transport's frameBytesMax and the storage's recordBytesMax",
  },
  {
    sent: 'payloadBytesSent',
    taken: 'payloadBytesTaken',
    what: 'payloads',
    remedy: "raise the transport's frameBytesMax",
  },
] as const;

const names: ReadonlySet<string> = new Set(pairs.flatMap(({ sent, taken }) => [sent, taken]));

/**
 * Returns the size limits of one replica for its shared settings.
 *
 * @param limits - Limits of its engine.
 * @param settings - Limits of the replica.
 * @param longestRecovered - Length of the longest entry data in its log.
 */
export function sharedSizes(
  limits: EngineLimits,
  { snapshotChunkBytes }: ReplicaSettings,
  longestRecovered: number,
): SharedSettings {
  const { commandBytesMax, messageBytesMax, saveBytesMax } = limits;
  const entry = entryBytes(Math.max(commandBytesMax, longestRecovered));
  const payload = Math.max(entry, snapshotChunkBytes, Math.min(batchBytesMax, messageBytesMax));
  return {
    entryBytesSent: String(entry),
    entryBytesTaken: String(Math.min(messageBytesMax, saveBytesMax)),
    payloadBytesSent: String(payload),
    payloadBytesTaken: String(messageBytesMax),
  };
}

/** Returns whether a shared setting is a size limit, which may differ between nodes. */
export function isSharedSize(name: string): boolean {
  return names.has(name);
}

/**
 * Returns a description if one node may send more than another one accepts; otherwise `undefined`.
 *
 * @param sender - The sending node.
 * @param ofSender - Shared settings of the sender.
 * @param receiver - The receiving node.
 * @param ofReceiver - Shared settings of the receiver.
 */
export function sizeProblem(
  sender: NodeId,
  ofSender: SharedSettings,
  receiver: NodeId,
  ofReceiver: SharedSettings,
): string | undefined {
  for (const { sent, taken, what, remedy } of pairs) {
    const most = Number(ofReceiver[taken] ?? Number.POSITIVE_INFINITY);
    const length = Number(ofSender[sent] ?? 0);
    if (length <= most) continue;
    return (
      `${sender} may send ${what} of ${length} bytes, but ${receiver} accepts at most ${most}: ${remedy} on ${receiver}, ` +
      `or lower commandBytesMax on ${sender}`
    );
  }
  return undefined;
}
