/** Parses addresses given on the command line: `HOST:PORT`, `http://HOST:PORT`, and lists of `ID=URL` pairs. */
import { InvalidArgumentError, type NodeId } from '@synod/core';
import { hideCredentials, parseNodeId } from '@synod/core/toolkit';

/** URL schemes that an address may have. */
export type Scheme = 'http' | 'https' | 'ws' | 'wss';

/** A host and a port. */
export interface HostPort {
  /** Host name or IP address, without brackets. */
  readonly host: string;
  /** 0 to 65535. */
  readonly port: number;
}

/** A node and one of its addresses. */
export interface NodeAddress {
  readonly id: NodeId;
  /** The address as a URL. */
  readonly url: string;
}

/**
 * Parses `HOST:PORT`, `[IPV6]:PORT` or `PORT`.
 *
 * @param option - Name of the option, for error messages.
 * @throws {@link InvalidArgumentError} when `text` has none of these formats.
 */
export function parseHostPort(text: string, option: string): HostPort {
  const match = /^(?:\[([0-9A-Fa-f:.]+)\]:|([^:[\]\s]+):)?(\d{1,5})$/.exec(text);
  const port = Number(match?.[3]);
  if (match === null || port > 65_535) {
    throw new InvalidArgumentError(
      `${option} is ${JSON.stringify(hideCredentials(text))}: it must be HOST:PORT, such as 127.0.0.1:8701`,
    );
  }
  return { host: match[1] ?? match[2] ?? '127.0.0.1', port };
}

/**
 * Parses a list such as `n1=URL,n2=URL`.
 *
 * @param option - Name of the option, for error messages.
 * @throws {@link InvalidArgumentError} for a malformed item, a wrong scheme or a repeated node.
 */
export function parseNodeAddresses(
  text: string,
  option: string,
  ...schemes: readonly Scheme[]
): readonly NodeAddress[] {
  const seen = new Set<NodeId>();
  return text.split(',').map((item) => {
    // Ids contain no colon, so a colon before the first `=` means that the item is a URL without an id. Do not split
    // it: the `=` may be part of a password, which the error message would then quote.
    const equals = /^[^=]*:/.test(item) ? -1 : item.indexOf('=');
    const id = parseNodeId(item.slice(0, Math.max(0, equals)).trim(), `the node in ${option}`);
    if (seen.has(id)) throw new InvalidArgumentError(`${option} contains ${id} twice`);
    seen.add(id);
    return { id, url: parseUrl(item.slice(equals + 1).trim(), option, ...schemes) };
  });
}

/**
 * Validates the URL of a server. It may have a path, under which an application or a proxy serves the node.
 *
 * @param option - Name of the option, for error messages.
 * @returns The URL without a trailing slash.
 * @throws {@link InvalidArgumentError} when `text` is not a URL with an allowed scheme.
 */
export function parseUrl(text: string, option: string, ...schemes: readonly Scheme[]): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const scheme = schemes.find((each) => url?.protocol === `${each}:`);
  if (url === undefined || scheme === undefined || url.hostname === '' || url.search + url.hash !== '') {
    throw new InvalidArgumentError(
      `${option} contains ${JSON.stringify(hideCredentials(text))}: it must be ${schemes.join(':// or ')}://HOST:PORT, with an optional path`,
    );
  }
  return `${scheme}://${url.host}${url.pathname.replace(/\/+$/, '')}`;
}

/** Returns whether a host stands for all interfaces. */
export function isWildcard(host: string): boolean {
  return host === '0.0.0.0' || host === '::';
}

/**
 * Parses a list of node ids.
 *
 * @param list - Ids separated by commas.
 * @param option - Name of the option, for error messages.
 * @throws InvalidArgumentError when an id is malformed.
 */
export function parseIds(list: string, option: string): readonly NodeId[] {
  return hideCredentials(list)
    .split(',')
    .map((text) => parseNodeId(text.trim(), option));
}
