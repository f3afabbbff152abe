/**
 * The cluster description that a `synod etcd` member needs in order to start. Running members serve it on their peer
 * URLs, where joining members fetch it.
 */
import { type EngineKind, isNodeId, type LogIndex } from '@synod/core';
import { fieldOf } from '../rest/rest-errors.js';
import type { NamedMember } from './etcd-members.js';

/** Path of the description on a peer URL. */
export const descriptionPath = '/synod/cluster';

/** A cluster at one point in time. */
export interface ClusterDescription {
  readonly cluster: string;
  readonly engine: EngineKind;
  /** Log index of the membership entry; 0 for the founding members. */
  readonly index: LogIndex;
  readonly members: readonly NamedMember[];
}

/** Returns whether parsed JSON is a description. */
export function isClusterDescription(value: unknown): value is ClusterDescription {
  const [engine, members] = [fieldOf(value, 'engine'), fieldOf(value, 'members')];
  return (
    typeof fieldOf(value, 'cluster') === 'string' &&
    (engine === 'raft' || engine === 'paxos') &&
    Number.isSafeInteger(fieldOf(value, 'index')) &&
    Array.isArray(members) &&
    members.every(isNamedMember)
  );
}

function isNamedMember(value: unknown): boolean {
  const urls = fieldOf(value, 'peerURLs');
  const hasUrls = Array.isArray(urls) && urls.every((url) => typeof url === 'string');
  return hasUrls && isNodeId(fieldOf(value, 'id')) && typeof fieldOf(value, 'name') === 'string';
}
