/** Rewrites the errors of a node so that their advice names settings as the caller spells them. */

import { isSynodError, type NodeId, SynodError } from '@synod/core';
import { shellWord } from '@synod/core/toolkit';
import { TransportListenError } from '@synod/transport-ws';
import { IdentityMismatchError } from '../contracts/errors.js';
import type { Program } from '../settings/setting.js';
import { type SettingName, spellSetting } from '../settings/settings.js';
import { typedSystemError } from '../tasks/system-errors.js';
import { UnprotectedNodeError, UnusableDirectoryError } from './system-platform.js';

/** How a node was started. */
export interface NodeCaller {
  /** Selects the spelling of settings. Default `library`. */
  readonly program?: Program | undefined;
  /** Id of the node. */
  readonly id?: NodeId | undefined;
  /** Its data directory. */
  readonly directory?: string | undefined;
  /** Peer address of another member, if known. */
  readonly join?: string | undefined;
}

/** Returns an error of a node with advice for its caller. An error that concerns no setting is returned unchanged. */
export function withAdvice<Thrown>(error: Thrown, caller: NodeCaller): Thrown | SynodError {
  const { program = 'library', directory } = caller;
  if (error instanceof UnusableDirectoryError)
    return withAdvice(error.cause as Thrown, { program, directory: error.directory });
  if (!isSynodError(error))
    return directory === undefined
      ? error
      : typedSystemError(error, `${spellSetting('directory', program)}: ${directory}`);
  const message = adviceOn(error, caller);
  return message === undefined ? error : new SynodError({ code: error.code, message });
}

function adviceOn(error: SynodError, caller: NodeCaller): string | undefined {
  const { program = 'library', id, directory = 'the directory', join = 'ws://HOST:PORT' } = caller;
  const spell = (name: SettingName) => spellSetting(name, program);
  const isLibrary = program === 'library';
  if (error instanceof IdentityMismatchError) return adviceOnIdentity(error, directory, program);
  if (error instanceof UnprotectedNodeError && !isLibrary)
    return (
      `other machines can reach the peer port at ${error.host}, so anyone could join the cluster, read all data and remove all ` +
      `members: add ${spell('peerTokenFile')}, or ${spell('peerCert')} with ${spell('peerCa')}. On a network that you trust completely, ` +
      `add ${spell('insecureAllowAnyPeer')} or set SYNOD_INSECURE_ALLOW_ANY_PEER=true`
    );
  if (error instanceof TransportListenError && !isLibrary)
    return `${error.message}. Set the address with ${spell('listen')}${program === 'node' ? ' and --peers' : ''}`;
  if (error.code === 'STORAGE_CORRUPT' && !isLibrary) return withDirectory(error.message, directory);
  if (error.code === 'INCARNATION_LOST' && isLibrary)
    return (
      `the disk of ${id} was replaced or wiped, and the votes on it are lost: restore its original ` +
      'directory, but never an older copy. If it is lost, open a node with a new id and an empty ' +
      `directory, with join: '${join}', and call node.members.replace('${id}', 'NEW ID')`
    );
  return undefined;
}

/** Replaces `DIR` in the storage's `recover-quorum` advice with the real path, which the storage does not know. */
export function withDirectory(advice: string, directory: string): string {
  return advice.replace('recover-quorum --data DIR', () => `recover-quorum --data ${shellWord(directory)}`);
}

function adviceOnIdentity(
  { option, given, recorded }: IdentityMismatchError,
  directory: string,
  program: Program,
): string | undefined {
  const spell = (name: SettingName) => spellSetting(name, program);
  const restore = (name: SettingName) =>
    program === 'library' ? `set ${name}: '${recorded}'` : `use ${spell(name)} ${recorded}`;
  if (option === 'id')
    return (
      `${spell('id')} is ${given}, but ${directory} is the directory of ${recorded}: directories were swapped or copied. ` +
      `Set ${spell('directory')} to the directory of ${given}`
    );
  if (option === 'cluster')
    return (
      `${spell('cluster')} is ${given}, but ${directory} belongs to cluster ${recorded}: ${restore('cluster')}, ` +
      `or set ${spell('directory')} to the directory of a node of ${given}`
    );
  if (option !== 'engine') return undefined;
  return `${spell('engine')} is ${given}, but ${recorded} wrote the log in ${directory}: ${restore('engine')}. A cluster cannot change its engine`;
}
