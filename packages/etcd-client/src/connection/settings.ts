/** The options of a client, their checks and their defaults. */
import { type ConnectionOptions, createSecureContext } from 'node:tls';
import { InvalidArgumentError } from '@synod/core';
import {
  describeStack,
  describeThrown,
  describeValue,
  emitWarning,
  hideCredentials,
  parseChoice,
  parseFunction,
  parseKnown,
  parseString,
} from '@synod/core/toolkit';
import { parseOptions } from '../cancellation.js';
import type { Channel } from '../wire/channel.js';
import { Http2Channel } from './http2-channel.js';
import { rotatingLookup } from './lookup.js';

/** Options of a client, however it reaches the store. */
export interface ClientOptions {
  /**
   * The user, if the store has authentication enabled. The client logs in again whenever its token has expired. Default:
   * none.
   */
  readonly user?: { readonly name: string; readonly password: string } | undefined;
  /**
   * A token to send with every call as `authorization: Bearer`, such as that of `synod node --token-file`. Default: none.
   */
  readonly token?: string | undefined;
  /** Default time limit of an operation in milliseconds, including retries. Default 10,000. */
  readonly timeoutMs?: number | undefined;
  /**
   * Receives the problems that no caller sees, because the client handles them in the background: a store that stays
   * unreachable, an invalid value in a mirror, a lost lock, a restored store, a job that throws (the `cause`). Default:
   * `process.emitWarning`, with the stack and the causes of what a job has thrown.
   */
  readonly onWarning?: ((problem: Error) => void) | undefined;
  /**
   * Whether the client keeps using a member that has gone back to an earlier revision under the same cluster id, such as
   * a restored etcd or a store that has lost its directory. Keys can then be missing, and fencing tokens can repeat.
   * Either way, the client warns and loses its sessions. Default `false`: calls fail with `STORE_ROLLED_BACK` unless
   * another endpoint works. For the client of `embed` it is `true`, because that node goes back only when it is repaired.
   */
  readonly followsRollbacks?: boolean | undefined;
}

/** Options of `connect`. */
export interface ConnectOptions extends ClientOptions {
  /** Certificates for `https` endpoints. */
  readonly tls?: TlsOptions | undefined;
}

/** Certificates in PEM format: the contents of the files, not their names. */
export interface TlsOptions {
  /** The authorities that sign the servers' certificates. Default: those that Node trusts. */
  readonly ca?: string | Buffer | (string | Buffer)[] | undefined;
  /**
   * The client's certificate, if the servers ask for one. Without `user`, etcd takes its common name as the user. Default:
   * none.
   */
  readonly cert?: string | Buffer | undefined;
  /** The private key of `cert`. Default: none. */
  readonly key?: string | Buffer | undefined;
  /** The name that the servers' certificates must have. Default: the host of each endpoint. */
  readonly servername?: string | undefined;
}

/** The options with their defaults. */
export interface ClientSettings {
  readonly user: ClientOptions['user'];
  readonly token: string | undefined;
  readonly timeoutMs: number;
  readonly followsRollbacks: boolean;
  /** Tells the application of a problem in the background. Never throws. The default warning also shows `detail`. */
  warn(subject: string, cause: unknown, detail?: string): void;
  /**
   * Like `warn`, for problems that affect the application's work, such as a lost lease, and that the store does not
   * record. The client of `embed` also reports them to the node's monitoring (`Channel.monitor`).
   */
  jobFailed(subject: string, cause: unknown): void;
  /** Like `jobFailed`, for what a function of the application has thrown. The default warning shows its stack and causes. */
  workThrew(subject: string, thrown: unknown): void;
}

/** Names of the options of `connect`. */
export const optionNames = ['user', 'token', 'timeoutMs', 'onWarning', 'followsRollbacks', 'tls'];

/** Checks the options and fills in the defaults. `tls` is checked by {@link openChannels}. */
export function resolveSettings(
  options: ClientOptions,
  { monitor, isInProcess = false }: Pick<Channel, 'monitor' | 'isInProcess'> = {},
): ClientSettings {
  const {
    user,
    token,
    timeoutMs = 10_000,
    onWarning,
    followsRollbacks = isInProcess,
  } = parseOptions(options, optionNames);
  parseChoice(followsRollbacks, 'followsRollbacks', [true, false]);
  if (onWarning !== undefined) parseFunction(onWarning, 'onWarning');
  if (user !== undefined) {
    // The messages omit the values, which can contain the password.
    if (typeof user?.name !== 'string' || user.name === '' || typeof user.password !== 'string')
      throw new InvalidArgumentError(
        'user is not valid: it must be { name, password } with two strings, and the name must not be empty',
      );
  }
  if (token !== undefined && (typeof token !== 'string' || !/^[ -~]+$/.test(token)))
    throw new InvalidArgumentError(
      'token is not valid: it must be a string of printable ASCII characters, without a line break',
    );
  let previous = { message: '', atMs: 0 };
  const warn = (subject: string, cause: unknown, detail?: string) => {
    const message = `${subject}: ${describeThrown(cause)}`;
    if (message === previous.message && performance.now() < previous.atMs + 60_000) return;
    previous = { message, atMs: performance.now() };
    // An exception of the listener must not stop a renewal or a watch.
    Promise.resolve(new Error(message, { cause }))
      .then(onWarning ?? (() => emitWarning(message, { detail })))
      .catch((problem: unknown) => emitWarning(describeThrown(problem)));
  };
  const jobFailed = (subject: string, cause: unknown, detail?: string) => {
    monitor?.failed('JOB_FAILED', `${subject}: ${describeThrown(cause)}`);
    warn(subject, cause, detail);
  };
  const workThrew = (subject: string, thrown: unknown) => jobFailed(subject, thrown, describeStack(thrown));
  const login = user && { name: user.name, password: user.password };
  return { user: login, token, timeoutMs, followsRollbacks, warn, jobFailed, workThrew };
}

/** Checks endpoints and certificates, and returns a channel for each endpoint. Nothing is connected yet. */
export function openChannels(endpoints: string | readonly string[], tls?: TlsOptions): Channel[] {
  const list = typeof endpoints === 'string' ? hideCredentials(endpoints).split(',') : endpoints;
  if (!Array.isArray(list) || list.length === 0)
    throw new InvalidArgumentError(
      `endpoints is ${Array.isArray(list) ? 'empty' : describeValue(list)}: give a URL such as "http://127.0.0.1:2379", or an array of URLs`,
    );
  const secure = tls === undefined ? {} : parseTls(tls);
  const origins = new Set(list.map((endpoint) => parseEndpoint(endpoint, tls !== undefined)));
  return [...origins].map((origin) => new Http2Channel(origin, { ...secure, ...rotatingLookup() }));
}

function parseEndpoint(endpoint: unknown, hasTls: boolean): string {
  const text = parseString(endpoint, 'an endpoint').trim();
  if (text.includes('@'))
    throw new InvalidArgumentError('an endpoint contains credentials: pass them in the option user');
  const full = text.includes('://') || !/:\d+$/.test(text) ? text : `${hasTls ? 'https' : 'http'}://${text}`;
  const url = URL.canParse(full) ? new URL(full) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol) || url.href !== `${url.origin}/`)
    throw new InvalidArgumentError(
      `an endpoint is ${describeValue(endpoint)}: it must be host:port or a URL without a path, such as "http://127.0.0.1:2379"`,
    );
  if (hasTls && url.protocol === 'http:')
    throw new InvalidArgumentError(
      `tls is given, but the endpoint ${url.origin} is not encrypted: use https://`,
    );
  return url.origin;
}

function parseTls(tls: TlsOptions): ConnectionOptions {
  const { ca, cert, key, servername } = parseKnown(tls, 'tls', ['ca', 'cert', 'key', 'servername']);
  for (const [name, pem] of Object.entries({ ca, cert, key }))
    if (pem !== undefined && !String(pem).includes('-----BEGIN'))
      throw new InvalidArgumentError(
        `tls.${name} is not in PEM format: pass the content of the file, not its name`,
      );
  if ((cert === undefined) !== (key === undefined))
    throw new InvalidArgumentError('tls has only one of cert and key: give both or neither');
  const name = servername === undefined ? {} : { servername: parseString(servername, 'tls.servername') };
  try {
    return { secureContext: createSecureContext({ ca, cert, key }), ...name };
  } catch (error) {
    throw new InvalidArgumentError(
      `tls cannot be used (${describeThrown(error)}): give a certificate with its own, unencrypted key`,
    );
  }
}
