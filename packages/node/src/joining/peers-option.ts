/** Derives the voters and the addresses of a node from its options `peers`, `address` and `join`. */
import { InvalidArgumentError, type NodeId } from '@synod/core';
import { checkPeers, parseString } from '@synod/core/toolkit';
import { type KnownMembers, type NodeUrls, parseAddress } from '../contracts/addresses.js';
import type { CommonNodeOptions, InternalNodeOptions } from '../node-options.js';

/** What the options say about the cluster, on a platform whose nodes have network addresses. */
interface ListedPeers {
  readonly wantedVoters: readonly NodeId[] | undefined;
  /** Includes this node, unless it runs alone and has no address. */
  readonly addresses: Readonly<Record<NodeId, NodeUrls>>;
}

/**
 * Checks the options for a platform with addresses.
 *
 * @param saved - The members saved by the previous run. They supply this node's address if the options have none.
 */
export function listPeers(options: CommonNodeOptions, saved: KnownMembers | undefined): ListedPeers {
  const { id, peers, join } = options;
  const wantedVoters = idsOf(peers);
  if (join !== undefined) parseAddress(join, 'join');
  const own = ownAddress(options, saved);
  const listed = Object.entries({ ...peers, ...(own === undefined ? {} : { [id]: own }) });
  for (const [node, address] of listed) parseAddress(address, `the address of ${node}`);
  return { wantedVoters, addresses: Object.fromEntries(listed.map(([node, peer]) => [node, { peer }])) };
}

/**
 * Checks the options for a platform without addresses, such as the in-memory one. Nodes cannot search for an existing
 * cluster there, so `peers` is taken as the list of founding members.
 */
export function listFounders(options: CommonNodeOptions): Pick<InternalNodeOptions<unknown>, 'founders'> {
  for (const name of ['join', 'address'] as const)
    if (options[name] !== undefined)
      throw new InvalidArgumentError(
        `${name} is set, but this platform has no addresses: give a new node the peers of the first start, and add it with node.members.add`,
      );
  return { founders: idsOf(options.peers) };
}

function idsOf(peers: CommonNodeOptions['peers']): readonly NodeId[] | undefined {
  if (peers === undefined) return undefined;
  checkPeers(peers);
  const ids = Object.keys(peers);
  if (ids.length === 0)
    throw new InvalidArgumentError(
      "peers is empty: it must have a property for each node, such as { n1: 'ws://10.0.0.1:7000' }",
    );
  for (const id of ids) parseString(peers[id], `the address of ${id}`);
  return ids;
}

/** Returns the address of this node; `undefined` for a single node that has none. */
function ownAddress(
  { id, address, peers, join }: CommonNodeOptions,
  saved: KnownMembers | undefined,
): string | undefined {
  const listed = peers !== undefined && Object.hasOwn(peers, id) ? peers[id] : undefined;
  const own = address ?? listed ?? saved?.members.find((member) => member.id === id)?.address;
  if (own === undefined && join !== undefined)
    throw new InvalidArgumentError(
      'address is missing: with join, set it to the address at which the other nodes reach this one, such as ws://10.0.0.4:7000',
    );
  if (own === undefined && peers !== undefined)
    throw new InvalidArgumentError(
      `peers has no address for ${id}: it must contain all nodes, including this one. It has ${Object.keys(peers).join(', ')}`,
    );
  return own;
}
