/** The addresses of a node: their forms, their checks, and how the log stores them. */
import { type EngineKind, InvalidArgumentError, type LogIndex, type NodeId } from '@synod/core';
import { describeValue, hideCredentials, parseObject } from '@synod/core/toolkit';

/** Known addresses of one node. */
export interface NodeUrls {
  /** Address for peers, such as `ws://10.0.0.4:8751`. */
  readonly peer?: string;
  /** URL for clients and operators, such as `http://10.0.0.4:8701`. */
  readonly client?: string;
}

/** Members with their addresses. */
export interface KnownMembers {
  /** Log index of the membership entry; 0 for the founding members. */
  readonly index: LogIndex;
  /** The members. */
  readonly members: readonly {
    readonly id: NodeId;
    readonly address?: string;
    readonly clientUrl?: string;
  }[];
}

/** What a node saves beside its log, so that it can start again with nothing but its directory. */
export interface SavedMembers extends KnownMembers {
  /** The node that saved it. */
  readonly id: NodeId;
  /** Name of the cluster. */
  readonly cluster: string;
  /** Its consensus protocol. */
  readonly engine: EngineKind;
  /** Its founding members. */
  readonly founders: readonly NodeId[];
}

/** Encodes addresses as the log stores them with a member; `undefined` when there are none. */
export function writeAddress({ peer, client }: NodeUrls): string | undefined {
  const urls = [peer, client].filter((url) => url !== undefined);
  return urls.length === 0 ? undefined : urls.join(' ');
}

/** Decodes addresses that {@link writeAddress} has encoded. */
export function readAddress(address: string | undefined): NodeUrls {
  const urls = address?.split(' ') ?? [];
  const peer = urls.find((url) => /^wss?:/.test(url));
  const client = urls.find((url) => /^https?:/.test(url));
  return { ...(peer === undefined ? {} : { peer }), ...(client === undefined ? {} : { client }) };
}

/** Renames `peer` and `client` to `address` and `clientUrl`, the field names in a member list. */
export function memberFields({ peer, client }: NodeUrls): { address?: string; clientUrl?: string } {
  return {
    ...(peer === undefined ? {} : { address: peer }),
    ...(client === undefined ? {} : { clientUrl: client }),
  };
}

/**
 * Checks the addresses of a node before they are written to the log. Nodes pass addresses from the log to their
 * transport, so an invalid one could keep all nodes from starting.
 */
export function parseUrls(value: unknown, id: NodeId): NodeUrls {
  const { peer, client } = parseObject(hideCredentials(value) as NodeUrls, 'urls');
  if (peer !== undefined) parseAddress(peer, `the address of ${id}`);
  if (client !== undefined && !isUrl(client, 'http'))
    throw new InvalidArgumentError(
      `the client URL of ${id} is ${describeValue(hideCredentials(client))}: it must have the form http://host:port`,
    );
  return readAddress(`${peer} ${client}`);
}

/**
 * Checks the address of a node, such as `ws://10.0.0.1:7000` or `wss://example.com/synod`, and returns its parts.
 *
 * @param subject - Name of the value, for the error.
 * @throws InvalidArgumentError when it has another form.
 */
export function parseAddress(
  address: unknown,
  subject: string,
): { readonly host: string; readonly port: number; readonly path?: string } {
  if (!isUrl(address, 'ws'))
    throw new InvalidArgumentError(
      `${subject} is ${describeValue(hideCredentials(address))}: it must have the form ws://host:port, with or without a path`,
    );
  const { hostname, port, protocol, pathname } = new URL(address);
  // IPv6 addresses are in brackets in a URL.
  const host = hostname.replace(/^\[|\]$/g, '');
  const path = pathname === '/' ? {} : { path: pathname };
  return { host, port: port === '' ? (protocol === 'wss:' ? 443 : 80) : Number(port), ...path };
}

function isUrl(text: unknown, scheme: 'ws' | 'http'): text is string {
  const form = new RegExp(`^${scheme}s?://[^/\\\\?#@\\s]+(/[\\w.~/-]*)?$`);
  return typeof text === 'string' && form.test(text) && URL.canParse(text);
}
