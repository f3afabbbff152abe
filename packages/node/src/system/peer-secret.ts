/**
 * The secret of nodes on loopback that have no credentials. They share it through a file that only their user can
 * read, like Erlang's cookie, so other users of the machine cannot connect as peers.
 */
import { randomBytes } from 'node:crypto';
import { constants, type Stats } from 'node:fs';
import { open } from 'node:fs/promises';
import { homedir } from 'node:os';
import { isAbsolute, join, resolve } from 'node:path';
import { isSynodError, SynodError } from '@synod/core';
import { describeThrown } from '@synod/core/toolkit';
import { ownerOnly } from '@synod/storage-wal';
import type { TransportTls } from '@synod/transport-ws';
import { exists, writeNewFile } from '../data-directory/new-file.js';
import { fileText } from '../settings/file-text.js';
import type { Program } from '../settings/setting.js';
import { spellSetting } from '../settings/settings.js';

/** A secret that Synod has generated, which takes the place of `token`. */
export interface PeerSecret {
  readonly token: string;
  /** Whether other processes of this user get the same secret. */
  readonly isShared: boolean;
  /** Says where the secret comes from, and how to connect to nodes that lack it. Does not contain the secret. */
  readonly advice: string;
}

/** The options that decide whether a node needs a generated secret. */
interface PeerAccess {
  readonly token?: unknown;
  readonly tls?: TransportTls | undefined;
  readonly insecureAllowAnyPeer?: boolean | undefined;
}

/** The environment variable that overrides the path of the file. */
export const peerSecretVariable = 'SYNOD_PEER_SECRET_FILE';
const defaultName = '.synod-peer-secret';
/** Replaces the file if it is unusable, so that the nodes of one process still accept each other. */
let secretOfProcess: string | undefined;

/** Returns whether the options leave peers unauthenticated, although they do not ask for that. */
export function needsPeerSecret({ token, tls, insecureAllowAnyPeer }: PeerAccess): boolean {
  const verifiesPeers = tls !== undefined && tls.mutual !== false && tls.insecureSkipVerify !== true;
  return token === undefined && !verifiesPeers && insecureAllowAnyPeer !== true;
}

/** Returns a secret that nobody else has, for a node that expects no peers. */
export function lonePeerSecret(): PeerSecret {
  const advice = 'This node accepts no peers, because it has neither address nor peers';
  return { token: randomSecret(), isShared: false, advice };
}

/** Returns the secret in this user's file, which it creates if necessary. If the file is unusable, returns a random one. */
export async function localPeerSecret(program: Program = 'library'): Promise<PeerSecret> {
  const setToken = `set the same ${spellSetting('peerTokenFile', program)} on all nodes`;
  let file = `~/${defaultName}`;
  try {
    const chosen = process.env[peerSecretVariable];
    file = chosen ? resolve(chosen) : defaultFile();
    const token = await readOrCreate(file, Boolean(chosen));
    const advice = `This node has no token, so it uses the secret in ${file}. If another node does not use that file, ${setToken}`;
    return { token, isShared: true, advice };
  } catch (error) {
    secretOfProcess ??= randomSecret();
    const advice =
      `This node has no token and cannot use ${file} (${describeThrown(error)}), so it refuses the nodes of other ` +
      `processes: ${setToken}, or set ${peerSecretVariable} to a path that they can all use`;
    return { token: secretOfProcess, isShared: false, advice };
  }
}

/** Adds the advice of a generated secret to an error with the code `UNAUTHENTICATED`. Returns other errors unchanged. */
export function withSecretAdvice(error: unknown, secret: PeerSecret | undefined): unknown {
  if (secret === undefined || !isSynodError(error) || error.code !== 'UNAUTHENTICATED') return error;
  return new SynodError({ code: error.code, message: `${error.message}. ${secret.advice}` });
}

function defaultFile(): string {
  const home = homedir();
  if (!isAbsolute(home)) throw new Error('there is no home directory');
  return join(home, defaultName);
}

async function readOrCreate(file: string, isChosen: boolean): Promise<string> {
  if (!(await exists(file)))
    await writeNewFile(file, [Buffer.from(`${randomSecret()}\n`)]).catch(async (error: unknown) => {
      // A node that starts at the same time may have been faster.
      if (!(await exists(file))) throw error;
    });
  // Without `O_NONBLOCK`, opening a named pipe would wait for a writer.
  const handle = await open(file, constants.O_RDONLY | constants.O_NONBLOCK, ownerOnly.file);
  try {
    checkPrivate(await handle.stat(), isChosen);
    const secret = fileText(await handle.readFile()).trim();
    if (!/^[ -~]{16,1024}$/.test(secret))
      throw new Error('it must contain one line of 16 to 1024 printable ASCII characters');
    return secret;
  } finally {
    await handle.close();
  }
}

/** Refuses a file whose content another user could know. An administrator may share a chosen file through its group. */
function checkPrivate(stats: Stats, isChosen: boolean): void {
  if (!stats.isFile()) throw new Error('it is not a regular file');
  const user = process.geteuid?.();
  // Windows has neither user ids nor these modes. There, the profile's access control list protects the file.
  if (user === undefined) return;
  if (stats.uid !== user && stats.uid !== 0) throw new Error('it belongs to another user');
  if ((stats.mode & (isChosen ? 0o007 : 0o077)) !== 0)
    throw new Error('other users have access to it: delete it, so that a new one is created');
}

function randomSecret(): string {
  return randomBytes(32).toString('base64url');
}
