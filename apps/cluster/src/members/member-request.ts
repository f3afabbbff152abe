/** Requests about members, as clients and other nodes send them. */
import { InvalidArgumentError, type Member, type NodeId } from '@synod/core';
import { parseInteger, parseNodeId } from '@synod/core/internal';
import { parseUrl } from '../addresses.js';
import type { MembersDocument } from '../rest/rest-documents.js';
import { fieldOf } from '../rest/rest-errors.js';
import type { NodeUrls } from './node-addresses.js';

/** Adds a member, changes its role or addresses, or makes it replace another member. */
export interface MemberSetting {
  /** The member. */
  readonly id: NodeId;
  /** Its role. Default: the role of the replaced member, or its current role, or `learner`. */
  readonly role?: Member['role'];
  /** Addresses to change. The peer address is required for a new member. */
  readonly urls: NodeUrls;
  /** Member that is removed in the same step. */
  readonly replaces?: NodeId;
}

/** Condition of a change. */
interface Conditional {
  /**
   * Log index of the membership that the caller last saw. If the members have changed since, the request is refused.
   */
  readonly ifIndex?: number;
}

/** A request. */
export type MemberRequest =
  /** Shows the members. */
  | { readonly type: 'list' }
  /** Adds a member, or changes its role or addresses. */
  | ({ readonly type: 'set' } & MemberSetting & Conditional)
  /** Removes a member. */
  | ({ readonly type: 'remove'; readonly id: NodeId } & Conditional)
  /** Transfers the leadership. */
  | { readonly type: 'transfer'; readonly to?: NodeId };

/**
 * Parses a request from an untrusted source.
 *
 * @param value - The request as parsed JSON: `type` and the fields of this type.
 * @throws InvalidArgumentError naming the invalid field.
 */
export function parseMemberRequest(value: unknown): MemberRequest {
  const type = fieldOf(value, 'type');
  if (type === 'list') return { type };
  if (type === 'transfer') {
    const to = fieldOf(value, 'to');
    return to === undefined ? { type } : { type, to: parseNodeId(to, 'to') };
  }
  const id = parseNodeId(fieldOf(value, 'id'), 'id');
  const index = fieldOf(value, 'ifIndex');
  const condition = index === undefined ? {} : { ifIndex: parseInteger(index, 'ifIndex', 0) };
  if (type === 'remove') return { type, id, ...condition };
  if (type !== 'set') throw new InvalidArgumentError('type must be list, set, remove or transfer');
  const role = fieldOf(value, 'role');
  if (role !== undefined && role !== 'voter' && role !== 'learner')
    throw new InvalidArgumentError(`role is ${JSON.stringify(role)}: it must be voter or learner`);
  const replaces = fieldOf(value, 'replaces');
  const urls = fieldOf(value, 'urls');
  const peer = fieldOf(urls, 'peer');
  const client = fieldOf(urls, 'client');
  return {
    type,
    id,
    ...condition,
    ...(role === undefined ? {} : { role }),
    ...(replaces === undefined ? {} : { replaces: parseNodeId(replaces, 'replaces') }),
    urls: {
      ...(peer === undefined ? {} : { peer: parseUrl(String(peer), 'urls.peer', 'ws', 'wss') }),
      ...(client === undefined ? {} : { client: parseUrl(String(client), 'urls.client', 'http', 'https') }),
    },
  };
}

/** Returns whether a document is the response to a membership request. */
export function isMembers(document: unknown): document is MembersDocument {
  return typeof fieldOf(document, 'index') === 'number' && Array.isArray(fieldOf(document, 'members'));
}
