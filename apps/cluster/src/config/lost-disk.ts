/** Tells the operator of `synod node` how to replace a node whose disk was lost. */
import * as path from 'node:path';
import { SynodError } from '@synod/core';
import { IncarnationLostError } from '@synod/node';
import { isWildcard } from '../addresses.js';
import type { NodeOptions } from '../node/node-options.js';
import { securityFileFlags } from '../security/security-options.js';
import { formatFlags, type NodeFlags } from './node-flags.js';

const clientFlags = ['cacert', 'cert', 'key', 'tokenFile'] as const;
const nodeFlags = [
  'id',
  'join',
  'data',
  'listen',
  'clientListen',
  'advertise',
  ...securityFileFlags,
] as const;

/**
 * Returns the error `INCARNATION_LOST` of a node whose disk was lost. Its message lists the shell commands that replace
 * the node with a new one at the same addresses.
 *
 * @param cause - The error with which a peer refused the node.
 */
export function lostDiskError(flags: NodeFlags, options: NodeOptions, cause: unknown): SynodError {
  const joining = joinFlagsOf(options, cause instanceof IncarnationLostError ? cause.peer : '');
  return new SynodError({
    code: 'INCARNATION_LOST',
    message:
      `${flags.data} is not the directory with which ${flags.id} joined the cluster: its disk was replaced or wiped, and its votes are ` +
      `lost. Restore the original directory, but never an older copy. If it is lost, ${describeReplacement({ ...joining, ...flags })}`,
    cause,
  });
}

/** Returns the options that an initial member would need to join the cluster through `peer`, or else another node. */
function joinFlagsOf({ id, peers, clientUrls, ...listeners }: NodeOptions, peer: string) {
  const { hostname } = new URL(peers.find((each) => each.id === id)?.url ?? '');
  const isAdvertised = isWildcard(listeners.peer.host) || isWildcard(listeners.client.host);
  return {
    join: clientUrls.get(peer) ?? [...clientUrls].find(([other]) => other !== id)?.[1],
    listen: `${hostname}:${listeners.peer.port}`,
    advertise: isAdvertised ? hostname.replace(/^\[|\]$/g, '') : undefined,
  };
}

/**
 * Returns the instructions for replacing a node. They start in lower case, so that they can continue a sentence.
 *
 * @param node - Options of the lost node. `join` is the client address of another node, if one is known.
 */
export function describeReplacement(node: Partial<NodeFlags> & Pick<NodeFlags, 'id' | 'data'>): string {
  const [, base = node.id, replacements = '0'] = /^(.*)-r(\d+)$/.exec(node.id) ?? [];
  const id = `${base}-r${Number(replacements) + 1}`;
  // The replacement needs a new directory, because the failed start has already written to the old one. If the old
  // directory is named after the node, use a sibling directory. Otherwise use a subdirectory, since the parent may not
  // be writable.
  const data = path.join(path.basename(node.data) === node.id ? path.dirname(node.data) : node.data, id);
  const { join = 'URL' } = node;
  const endpoint = join.startsWith('ws') ? 'URL' : join;
  const start = formatFlags({ ...node, id, data, join }, nodeFlags);
  const replace = [node.id, id, '--endpoint', endpoint, ...formatFlags(node, clientFlags)];
  const sentences = [
    `start a node with a new id with "synod node ${start.map(quote).join(' ')}", and then run ` +
      `"synod member replace ${replace.map(quote).join(' ')}"`,
  ];
  if (endpoint === 'URL') sentences.push('For URL, use the client address of a running node or gateway');
  if (node.peerCert !== undefined) sentences.push(`The certificate in --peer-cert must be issued for ${id}`);
  if (node.cert !== undefined && node.cacert === undefined)
    sentences.push('Add --cacert to both commands if the certificate authority is private');
  return sentences.join('. ');
}

/** Quotes a word for a POSIX shell if necessary. */
function quote(word: string): string {
  return /^[\w./:@=-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
