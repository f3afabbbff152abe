/** The options of a node that joins a running cluster, and the instructions for replacing a lost node. */
import * as path from 'node:path';
import { InvalidArgumentError, type NodeId, SynodError } from '@synod/core';
import { parseNodeId } from '@synod/core/internal';
import type { MemberList, NodeUrls } from '@synod/node';
import { describeCluster, readMemberFile } from '@synod/node/system';
import { isWildcard, parseHostPort, parseUrl, urlOf } from '../addresses.js';
import { RestClient } from '../client/rest-client.js';
import { describeError } from '../exit-codes.js';
import { transportTls } from '../security/peer-tls.js';
import {
  type ClientPortFlags,
  type ClientSecurityFlags,
  type PeerSecurity,
  type PeerSecurityFlags,
  readClientPortSecurity,
  readClientSecurity,
  readPeerSecurity,
} from '../security/security-options.js';
import { version } from '../version.js';
import { type EngineFlags, type NodeOptions, readEngineFlags } from './node-options.js';

/** Options of `synod node --join`, as parsed from the command line. */
export interface JoinFlags extends EngineFlags, PeerSecurityFlags, ClientPortFlags, ClientSecurityFlags {
  /** `--id`. */
  readonly id: string;
  /** `--join`. */
  readonly join: string;
  /** `--listen`. */
  readonly listen?: string;
  /** `--client-listen`. */
  readonly clientListen: string;
  /** `--advertise`. */
  readonly advertise?: string;
  /** `--data`. */
  readonly data: string;
}

/** The cluster to join, and the peer address of a member unless the node has already joined. */
type JoinTarget = Pick<NodeOptions, 'cluster' | 'engine' | 'join'>;

/**
 * Returns the options of a node that joins, or has already joined.
 *
 * @param flags - Options from the command line.
 * @throws InvalidArgumentError naming the first invalid option.
 * @throws SynodError when the cluster cannot be reached.
 */
export async function readJoinOptions(flags: JoinFlags): Promise<NodeOptions> {
  const id = parseNodeId(flags.id, '--id');
  if (flags.listen === undefined)
    throw new InvalidArgumentError(
      '--listen is missing: --join needs the address on which this node accepts peer connections',
    );
  const peer = parseHostPort(flags.listen, '--listen');
  const client = parseHostPort(flags.clientListen, '--client-listen');
  const peerSecurity = readPeerSecurity(flags);
  const clientSecurity = readClientPortSecurity(flags, client.host);
  const own = {
    peer: addressOf(peerSecurity.tls === undefined ? 'ws' : 'wss', peer, '--listen', flags.advertise),
    client: addressOf(
      clientSecurity.tls === undefined ? 'http' : 'https',
      client,
      '--client-listen',
      flags.advertise,
    ),
  };
  return {
    id,
    peers: [{ id, url: own.peer }],
    founders: undefined,
    peer,
    client,
    clientUrls: new Map([[id, own.client]]),
    data: flags.data,
    ...readEngineFlags(flags),
    ...(await findCluster(id, own, flags, peerSecurity)),
    peerSecurity,
    clientSecurity,
    version,
  };
}

/** Asks the address in `--join`, unless the node has already joined with the same addresses. */
async function findCluster(
  id: NodeId,
  own: NodeUrls,
  flags: JoinFlags,
  security: PeerSecurity,
): Promise<JoinTarget> {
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
  const tls = security.tls && transportTls(security, security.tls.material, none, none);
  return await describeCluster(address, {
    token: security.tokens,
    tls,
    ...(id === undefined ? {} : { id }),
  }).catch((error: unknown) => {
    if (error instanceof SynodError) throw error;
    throw new SynodError({
      code: 'NODE_UNREACHABLE',
      message: `${address}: ${describeError(error)}`,
      retryable: true,
    });
  });
}

/**
 * Returns the URL under which other nodes reach this one. Refuses wildcard addresses and port 0, because other nodes
 * cannot connect to those.
 */
function addressOf(
  scheme: 'ws' | 'wss' | 'http' | 'https',
  { host, port }: { readonly host: string; readonly port: number },
  option: string,
  advertised: string | undefined,
): string {
  if (port === 0)
    throw new InvalidArgumentError(`${option} has port 0: with --join, a fixed port is required`);
  if (advertised === undefined && isWildcard(host)) {
    throw new InvalidArgumentError(
      `${option} is ${host}, which others cannot reach: add --advertise with the name or address of this machine`,
    );
  }
  return urlOf(scheme, advertised ?? host, port);
}

const clientOptions = ['cacert', 'cert', 'key', 'tokenFile'] as const;
const nodeOptions = [
  ...(['id', 'join', 'data', 'listen', 'clientListen', 'advertise'] as const),
  ...(['peerCert', 'peerKey', 'peerCa', 'peerTokenFile', 'clientCa'] as const),
  ...clientOptions,
];

/** Options of the lost node. `join` is the client address of another node, if one is known. */
type LostNode = { readonly [Name in (typeof nodeOptions)[number]]?: string | undefined } & {
  readonly id: string;
  readonly data: string;
};

/**
 * Returns the error `INCARNATION_LOST` of a node whose disk was lost. Its message lists the shell commands that replace
 * the node with a new one at the same addresses.
 *
 * @param node - Options of the lost node.
 * @param cause - The error with which a peer refused the node.
 */
export function lostDiskError(node: LostNode, cause?: unknown): SynodError {
  return new SynodError({
    code: 'INCARNATION_LOST',
    message:
      `${node.data} is not the directory with which ${node.id} joined the cluster: its disk was replaced or wiped, and its votes are ` +
      `lost. Restore the original directory, but never an older copy. If it is lost, ${describeReplacement(node)}`,
    cause,
  });
}

/**
 * Returns the instructions for replacing a node. They start in lower case, so that they can continue a sentence.
 *
 * @param node - Options of the lost node.
 */
export function describeReplacement(node: LostNode): string {
  const [, base = node.id, replacements = '0'] = /^(.*)-r(\d+)$/.exec(node.id) ?? [];
  const id = `${base}-r${Number(replacements) + 1}`;
  // The replacement needs a new directory, because the failed start has already written to the old one. If the old
  // directory is named after the node, use a sibling directory. Otherwise use a subdirectory, since the parent may not
  // be writable.
  const data = path.join(path.basename(node.data) === node.id ? path.dirname(node.data) : node.data, id);
  const { join = 'URL' } = node;
  const endpoint = join.startsWith('ws') ? 'URL' : join;
  const sentences = [
    `start a node with a new id with "synod node${formatOptions({ ...node, id, data, join }, nodeOptions)}", and then run ` +
      `"synod member replace ${node.id} ${id} --endpoint ${quote(endpoint)}${formatOptions(node, clientOptions)}"`,
  ];
  if (endpoint === 'URL') sentences.push('For URL, use the client address of a running node or gateway');
  if (node.peerCert !== undefined) sentences.push(`The certificate in --peer-cert must be issued for ${id}`);
  if (node.cert !== undefined && node.cacert === undefined)
    sentences.push('Add --cacert to both commands if the certificate authority is private');
  return sentences.join('. ');
}

function formatOptions(node: LostNode, names: readonly (keyof LostNode)[]): string {
  const options = names.map((name) => {
    const value = node[name];
    return value === undefined ? '' : ` --${name.replaceAll(/[A-Z]/g, '-$&').toLowerCase()} ${quote(value)}`;
  });
  return options.join('');
}

/** Quotes a word for a POSIX shell if necessary. */
function quote(word: string): string {
  return /^[\w./:@=-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
