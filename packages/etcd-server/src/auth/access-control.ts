/** Identifies the user of a call and checks permissions. */

import { createHmac, createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from 'node:crypto';
import { InvalidArgumentError } from '@synod/core';
import { describeThrown, parseChoice } from '@synod/core/toolkit';
import { type Call, RpcError, status } from '@synod/etcd-client/wire';
import type { JwtSettings, StoreSettings } from '@synod/node';
import { etcdError } from '../errors.js';
import type { ReplicatedKv } from '../replication/replicated-kv.js';
import { Accounts, type Rights, root } from './accounts.js';
import { Passwords } from './passwords.js';

/** Decides whether a user without the role `root` may make a request. */
export type Rule = (rights: Rights) => boolean;

/** The parts of a call that access control needs. */
type Caller = Pick<Call, 'metadata' | 'commonName' | 'timeoutMs'>;

/** Allows only users with the role `root`. */
export const rootOnly: Rule = () => false;
/** Allows every authenticated user. */
export const anyUser: Rule = () => true;

/** Access control of one node. Everything is allowed while authentication is disabled. */
export class AccessControl {
  readonly tokens: Tokens;
  readonly passwords: Passwords;
  readonly #kv: ReplicatedKv;
  readonly #usesCommonName: boolean;
  #cached: { readonly version: number; readonly accounts: Accounts } | undefined;

  constructor(kv: ReplicatedKv, { jwt, authTokenTtlSeconds, commonNameAuth, bcryptCost }: StoreSettings) {
    this.#kv = kv;
    this.tokens = new Tokens(jwt, jwt?.ttlSeconds ?? authTokenTtlSeconds);
    this.passwords = new Passwords(bcryptCost);
    this.#usesCommonName = commonNameAuth;
  }

  /** The users and roles in this node's copy of the store. */
  get accounts(): Accounts {
    const { machine } = this.#kv;
    if (this.#cached?.version !== machine.metadataVersion)
      this.#cached = {
        version: machine.metadataVersion,
        accounts: new Accounts(machine.metadata, this.#cached?.accounts),
      };
    return this.#cached.accounts;
  }

  /** Verifies the caller's token and checks a rule. Rejects with etcd's error if the call is not allowed. */
  async authorize(caller: Caller, rule: Rule): Promise<void> {
    try {
      await this.authorizeLocally(caller, rule);
    } catch {
      // This node may not yet have applied the change that allows the call.
      await this.#kv.barrier(caller.timeoutMs);
      await this.authorizeLocally(caller, rule);
    }
  }

  /** Like {@link authorize}, but needs no leader, and so may refuse a call that a recent change allows. */
  async authorizeLocally(caller: Caller, rule: Rule): Promise<void> {
    const token = tokenOf(caller);
    if (token !== undefined) await this.tokens.verify(token, this.accounts);
    // After each change of the accounts, the first call of every user computes that user's rights.
    const { scheduler } = this.#kv.node.platform;
    if (!scheduler.hasTime()) await scheduler.wait();
    this.check(caller, rule);
  }

  /**
   * Checks a rule against the current state. Accepts only tokens that {@link authorize} has verified. Returns the user,
   * if authentication is enabled.
   */
  check(caller: Caller, rule: Rule): string | undefined {
    const { accounts } = this;
    if (!accounts.isEnabled) return undefined;
    const token = tokenOf(caller);
    const certified = this.#usesCommonName ? caller.commonName : undefined;
    const user = token === undefined ? certified : this.tokens.userOf(token, accounts);
    if (!user) throw etcdError(token === undefined ? 'userEmpty' : 'invalidAuthToken');
    const rights = accounts.rightsOf(user);
    if (rights === undefined || !(rights.roles.includes(root) || rule(rights)))
      throw etcdError('permissionDenied');
    return user;
  }
}

function tokenOf(caller: Caller): string | undefined {
  return (caller.metadata('token') || caller.metadata('authorization'))?.replace(/^Bearer /, '') || undefined;
}

interface Keys {
  readonly method: string;
  readonly signing: KeyObject | undefined;
  readonly verifying: KeyObject;
}

/** A token with a valid signature. */
interface Verified {
  readonly user: string;
  /** See {@link stampOf}. Absent in tokens that another service has signed. */
  readonly stamp: unknown;
  /** Expiry on the monotonic clock. */
  expiresMs: number;
  /** The version of the accounts against which `stamp` was last validated. */
  validFor?: Accounts;
}

const verifiedMax = 50_000;
const methods = ['HS', 'RS', 'PS', 'ES'].flatMap((family) =>
  [256, 384, 512].map((bits) => `${family}${bits}`),
);

/**
 * Authentication tokens. Both kinds (`simple` and `jwt`) are signed JSON Web Tokens, so every node accepts them and a
 * login adds nothing to the log. A token becomes invalid when its user is deleted, the password changes, or
 * authentication is disabled.
 */
class Tokens {
  readonly #ttlSeconds: number;
  readonly #configuredKeys: Keys | undefined;
  /** Least recently used first. */
  readonly #verified = new Map<string, Verified>();

  constructor(jwt: JwtSettings | undefined, ttlSeconds: number) {
    this.#ttlSeconds = ttlSeconds;
    this.#configuredKeys = jwt && parseKeys(jwt);
  }

  async issue(user: string, accounts: Accounts): Promise<string> {
    const keys = this.#keys(accounts);
    if (keys?.signing === undefined)
      throw new RpcError(status.unknown, 'auth: token signing attempted with verify-only key');
    const { SignJWT } = await import('jose');
    const exp = Math.ceil(Date.now() / 1000) + this.#ttlSeconds;
    return await new SignJWT({ username: user, stamp: stampOf(user, accounts), exp })
      .setProtectedHeader({ alg: keys.method, typ: 'JWT' })
      .sign(keys.signing);
  }

  /** Verifies the signature of a token, and caches a valid token for {@link userOf}. */
  async verify(token: string, accounts: Accounts): Promise<void> {
    if (this.#verified.has(token)) return;
    const keys = this.#keys(accounts);
    if (keys === undefined) return;
    const { jwtVerify } = await import('jose');
    const result = await jwtVerify(token, keys.verifying, { algorithms: [keys.method] }).catch(
      () => undefined,
    );
    const { username, stamp, exp = Number.POSITIVE_INFINITY } = result?.payload ?? {};
    if (typeof username !== 'string') return;
    this.#verified.set(token, {
      user: username,
      stamp,
      expiresMs: performance.now() + exp * 1000 - Date.now(),
    });
    for (const [oldest, { expiresMs }] of this.#verified) {
      if (this.#verified.size <= verifiedMax && expiresMs > performance.now()) break;
      this.#verified.delete(oldest);
    }
  }

  /** Returns the user of a token that was verified and is still valid. */
  userOf(token: string, accounts: Accounts): string | undefined {
    const verified = this.#verified.get(token);
    if (verified === undefined || verified.expiresMs <= performance.now()) return undefined;
    const { user, stamp, validFor } = verified;
    if (validFor !== accounts && stamp !== undefined && stamp !== stampOf(user, accounts)) return undefined;
    verified.validFor = accounts;
    if (this.#configuredKeys === undefined) verified.expiresMs = performance.now() + this.#ttlSeconds * 1000;
    this.#verified.delete(token);
    this.#verified.set(token, verified);
    return user;
  }

  #keys({ secret }: Accounts): Keys | undefined {
    if (this.#configuredKeys !== undefined || secret === undefined) return this.#configuredKeys;
    const key = createSecretKey(secret, 'utf8');
    return { method: 'HS256', signing: key, verifying: key };
  }
}

/** Returns a value that changes with the user's password and the cluster's secret, and reveals neither. */
function stampOf(user: string, { secret = '', users }: Accounts): string {
  return createHmac('sha256', secret)
    .update(`stamp ${users.get(user)?.password}`)
    .digest('base64url')
    .slice(0, 16);
}

function parseKeys({ method, privateKey, publicKey }: JwtSettings): Keys {
  parseChoice(method, 'jwt.method', methods);
  const isSymmetric = method.startsWith('HS');
  const source = isSymmetric ? privateKey : (publicKey ?? privateKey);
  try {
    if (source === undefined || source.length === 0) throw new Error('no key is given');
    const verifying = isSymmetric
      ? createSecretKey(Buffer.from(source))
      : createPublicKey(Buffer.from(source));
    if (isSymmetric) return { method, signing: verifying, verifying };
    if ((verifying.asymmetricKeyType === 'ec') !== method.startsWith('ES'))
      throw new Error(`the key type is ${verifying.asymmetricKeyType}`);
    const signing = privateKey === undefined ? undefined : createPrivateKey(Buffer.from(privateKey));
    if (signing !== undefined && !createPublicKey(signing).equals(verifying))
      throw new Error('the keys are not a pair');
    return { method, signing, verifying };
  } catch (error) {
    throw new InvalidArgumentError(
      `the keys for ${method} tokens cannot be used (${describeThrown(error)}): give ${isSymmetric ? 'the secret as the private key' : 'a matching key pair in PEM format'}`,
    );
  }
}
