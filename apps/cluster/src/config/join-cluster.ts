/** Finds the running cluster that a node is to join. */
import { type NodeId, SynodError } from '@synod/core';
import type { MemberList, NodeUrls } from '@synod/node';
import { describeCluster, readMemberFile } from '@synod/node/system';
import { parseUrl } from '../addresses.js';
import { RestClient } from '../api/rest-client.js';
import { describeError } from '../exit-codes.js';
import type { NodeOptions } from '../node/node-options.js';
import { transportTls } from '../security/peer-tls.js';
import { type PeerSecurity, readClientSecurity, type SecurityFlags } from '../security/security-options.js';

/**
 * Returns the cluster at the address in `--join`, and the peer address of a member. A node that has already joined with
 * the same addresses asks nobody.
 *
 * @throws SynodError when the cluster cannot be reached.
 */
export async function findCluster(
  id: NodeId,
  own: NodeUrls,
  flags: SecurityFlags & { readonly join: string; readonly data: string },
  security: PeerSecurity,
): Promise<Pick<MemberList, 'cluster' | 'engine'> & Pick<NodeOptions, 'join'>> {
  const endpoint = parseUrl(flags.join, '--join', 'ws', 'wss', 'http', 'https');
  const saved = await readMemberFile(flags.data);
  const { address, clientUrl } = saved?.members.find((member) => member.id === id) ?? {};
  if (saved?.founders.includes(id) === false && address === own.peer && clientUrl === own.client)
    return { cluster: saved.cluster, engine: saved.engine };
  if (endpoint.startsWith('ws')) {
    const { cluster, engine } = await describePeer(endpoint, security, id);
    return { cluster, engine, join: endpoint };
  }
  const client = new RestClient(endpoint, undefined, readClientSecurity(flags));
  try {
    const { cluster, engine, leader, members } = await client.members({ type: 'list' }, true);
    const others = members.filter((member) => member.id !== id);
    return { cluster, engine, join: (others.find((member) => member.id === leader) ?? others[0])?.peerUrl };
  } finally {
    client.close();
  }
}

/**
 * Asks the member at a peer address for its cluster.
 *
 * @param id - This node, if it knows its id.
 * @throws SynodError when the member cannot be reached or refuses.
 */
export async function describePeer(
  address: string,
  security: PeerSecurity,
  id?: NodeId,
): Promise<MemberList> {
  const none = () => undefined;
  const tls = security.tls && transportTls(security, security.tls, none, none);
  const options = { token: security.tokens, tls, ...(id !== undefined && { id }) };
  return await describeCluster(address, options).catch((error: unknown) => {
    if (error instanceof SynodError) throw error;
    throw new SynodError({
      code: 'NODE_UNREACHABLE',
      message: `${address}: ${describeError(error)}`,
      retryable: true,
    });
  });
}
