/**
 * Joins a new node to a running cluster. The node requests the cluster's name, engine and members from any node or
 * gateway, and is added as a learner. It stores the response, so that later starts do not need to contact that node or
 * gateway.
 */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { InvalidArgumentError, isSynodError, type NodeId, SynodError } from '@synod/core';
import { parseNodeId } from '@synod/core/internal';
import { isWildcard, parseHostPort, parseUrl, urlOf } from '../addresses.js';
import { RestClient } from '../client/rest-client.js';
import type { NodeUrls } from '../members/node-addresses.js';
import type { MembersDocument } from '../rest/rest-documents.js';
import { fieldOf, parseJson } from '../rest/rest-errors.js';
import {
  type ClientPortFlags,
  type ClientSecurityFlags,
  type PeerSecurityFlags,
  readClientPortSecurity,
  readClientSecurity,
  readPeerSecurity,
} from '../security/security-options.js';
import { version } from '../version.js';
import { writeJsonFile } from './cluster-directory.js';
import { checkJoiningDirectory } from './directory-owner.js';
import { parseEngineKind } from './engine-choice.js';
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

/** Response of the cluster to the join, stored as `join.json` in the data directory. */
interface JoinRecord {
  readonly members: MembersDocument;
  /** Addresses with which the node was added. */
  readonly own: NodeUrls;
}

const fileName = 'join.json';

/**
 * Returns the options of a node that joins, or has already joined.
 *
 * @param flags - Options from the command line.
 * @throws InvalidArgumentError naming the first invalid option.
 * @throws SynodError when the cluster cannot be reached or refuses the node.
 */
export async function joinCluster(flags: JoinFlags): Promise<NodeOptions> {
  const id = parseNodeId(flags.id, '--id');
  if (flags.listen === undefined)
    throw new InvalidArgumentError(
      '--listen is missing: --join needs the address on which this node accepts peer connections',
    );
  const peer = parseHostPort(flags.listen, '--listen');
  const client = parseHostPort(flags.clientListen, '--client-listen');
  const peerSecurity = readPeerSecurity(flags);
  const clientSecurity = readClientPortSecurity(flags);
  const own = {
    peer: addressOf(peerSecurity.tls === undefined ? 'ws' : 'wss', peer, '--listen', flags.advertise),
    client: addressOf(
      clientSecurity.tls === undefined ? 'http' : 'https',
      client,
      '--client-listen',
      flags.advertise,
    ),
  };
  const { members } = await retryConflicts(() => recordOf(id, own, flags));
  const urls = members.members.map((member): [NodeId, NodeUrls] => [
    member.id,
    {
      ...(member.peerUrl === undefined ? {} : { peer: member.peerUrl }),
      ...(member.clientUrl === undefined ? {} : { client: member.clientUrl }),
    },
  ]);
  return {
    id,
    cluster: members.cluster,
    peers: [{ id, url: own.peer }],
    founders: undefined,
    addressesAtJoin: { index: members.index, urls: new Map(urls) },
    peer,
    client,
    clientUrls: new Map([[id, own.client]]),
    data: flags.data,
    ...readEngineFlags(flags),
    engine: members.engine,
    peerSecurity,
    clientSecurity,
    version,
  };
}

/**
 * Retries a join for up to 30 seconds while it conflicts with other membership changes, as happens when several nodes
 * start at once.
 */
async function retryConflicts(join: () => Promise<JoinRecord>): Promise<JoinRecord> {
  const deadline = performance.now() + 30_000;
  for (;;) {
    try {
      return await join();
    } catch (error) {
      const isConflict = isSynodError(error) && ['CONFLICT', 'NOT_READY'].includes(error.code);
      if (!isConflict || performance.now() > deadline) throw error;
      await sleep(100);
    }
  }
}

/** Joins the cluster, unless the node has already joined with the same addresses. */
async function recordOf(id: NodeId, own: NodeUrls, flags: JoinFlags): Promise<JoinRecord> {
  const file = path.join(flags.data, fileName);
  const stored = await readRecord(file);
  if (stored !== undefined && stored.own.peer === own.peer && stored.own.client === own.client) return stored;
  const endpoint = parseUrl(flags.join, '--join', 'http', 'https');
  const client = new RestClient(endpoint, undefined, readClientSecurity(flags));
  try {
    const before = await client.members({ type: 'list' }, true);
    if (stored === undefined && before.members.some((member) => member.id === id && member.role === 'voter'))
      throw voterWithoutDisk(flags);
    await checkJoiningDirectory(id, flags.data, before);
    const members = await client.members({ type: 'set', id, urls: own, ifIndex: before.index }, true);
    const record = { members, own };
    await writeJsonFile(file, record);
    return record;
  } finally {
    client.close();
  }
}

function voterWithoutDisk(flags: JoinFlags): InvalidArgumentError {
  const { id, data } = flags;
  return new InvalidArgumentError(
    `--id is ${id}, which is already a voter of the cluster, but ${data} has no join record. If this is the directory of ` +
      `${id}, start the node without --join. If its disk was lost, ${describeReplacement(flags)}`,
  );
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

async function readRecord(file: string): Promise<JoinRecord | undefined> {
  let text: string;
  try {
    text = await fs.readFile(file, 'utf8');
  } catch {
    return undefined;
  }
  const record = parseJson(text);
  if (isRecord(record))
    return { ...record, members: { ...record.members, engine: parseEngineKind(record.members.engine) } };
  throw new InvalidArgumentError(`${file} is damaged: remove it, and start the node with --join again`);
}

function isRecord(value: unknown): value is JoinRecord {
  const members = fieldOf(value, 'members');
  return (
    typeof fieldOf(members, 'cluster') === 'string' &&
    Array.isArray(fieldOf(members, 'members')) &&
    typeof fieldOf(fieldOf(value, 'own'), 'peer') === 'string'
  );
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
  const sentences = [
    `start a node with a new id with "synod node${formatOptions({ ...node, id, data, join }, nodeOptions)}", and then run ` +
      `"synod member replace ${node.id} ${id} --endpoint ${quote(join)}${formatOptions(node, clientOptions)}"`,
  ];
  if (node.join === undefined) sentences.push('For URL, use the client address of a running node or gateway');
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
