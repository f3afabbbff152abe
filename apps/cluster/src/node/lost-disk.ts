/**
 * The error of a node whose disk was lost. Its message lists the shell commands that replace the node with a new one at
 * the same addresses.
 */
import * as path from 'node:path';
import { SynodError } from '@synod/core';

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
 * Returns the error `INCARNATION_LOST`.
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
