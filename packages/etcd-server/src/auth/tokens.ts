/**
 * Authentication tokens. Both kinds (`simple` and `jwt`) are signed JSON Web Tokens, so every node accepts them.
 *
 * Nothing that is stored can sign a token. For its first login, each start of a node creates a key pair. The private key
 * stays in the memory of that process, and the public key is added to the log. A token names that key, also if it is
 * signed with configured keys. So a cluster that was made from a copy of the data issues no token that the original accepts.
 *
 * A token becomes invalid when its user is deleted, the password changes, or authentication is disabled.
 */
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  createSecretKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
} from 'node:crypto';
import { InvalidArgumentError } from '@synod/core';
import { describeThrown, parseChoice } from '@synod/core/toolkit';
import { RpcError, status } from '@synod/etcd-client/wire';
import type { JwtSettings } from '@synod/node';
import { etcdError } from '../errors.js';
import { encodeControl } from '../kv/index.js';
import type { ReplicatedKv } from '../replication/replicated-kv.js';
import { type Accounts, accountChanges, type TokenKey, type User } from './accounts.js';

interface Keys {
  readonly method: string;
  readonly signing: KeyObject | undefined;
  readonly verifying: KeyObject;
}

interface OwnKey extends TokenKey {
  readonly privateKey: KeyObject;
}

/** A token with a valid signature. */
interface Verified {
  readonly user: string;
  readonly keyId: string | undefined;
  /** Absent in tokens that another service has signed. */
  readonly stamp: unknown;
  /** Expiry on the monotonic clock. */
  expiresMs: number;
  /** The version of the accounts against which `stamp` was last validated. */
  validFor?: Accounts;
}

const verifiedMax = 50_000;
/** Number of public keys in the store. When one is displaced, the holders of its tokens must log in again. */
const tokenKeysMax = 64;
const ownMethod = 'ES256';
const methods = ['HS', 'RS', 'PS', 'ES'].flatMap((family) =>
  [256, 384, 512].map((bits) => `${family}${bits}`),
);

/** Issues and verifies the tokens on one node. */
export class Tokens {
  readonly #kv: ReplicatedKv;
  readonly #accounts: () => Accounts;
  readonly #ttlSeconds: number;
  readonly #configuredKeys: Keys | undefined;
  /** Least recently used first. */
  readonly #verified = new Map<string, Verified>();
  /** Parsing a key takes longer than verifying a signature. */
  readonly #parsed = new WeakMap<TokenKey, KeyObject>();
  #ownKey: OwnKey | undefined;
  #publishing: Promise<OwnKey> | undefined;

  constructor(kv: ReplicatedKv, accounts: () => Accounts, jwt: JwtSettings | undefined, ttlSeconds: number) {
    this.#kv = kv;
    this.#accounts = accounts;
    this.#ttlSeconds = ttlSeconds;
    this.#configuredKeys = jwt && parseKeys(jwt);
  }

  /** @param user - The account whose password was checked. If that password has changed since, the token is invalid. */
  async issue(name: string, user: User | undefined): Promise<string> {
    const { id, privateKey } = await this.#publishedKey();
    const { method, signing } = this.#configuredKeys ?? { method: ownMethod, signing: privateKey };
    if (signing === undefined)
      throw new RpcError(status.unknown, 'auth: token signing attempted with verify-only key');
    const { SignJWT } = await import('jose');
    const exp = Math.ceil(Date.now() / 1000) + this.#ttlSeconds;
    return await new SignJWT({ username: name, stamp: this.#stampOf(id, user), exp })
      .setProtectedHeader({ alg: method, typ: 'JWT', kid: id })
      .sign(signing);
  }

  /** Verifies the signature of a token, and caches a valid token for {@link userOf}. */
  async verify(token: string): Promise<void> {
    if (this.#verified.has(token)) return;
    const { jwtVerify } = await import('jose');
    const result = await jwtVerify(
      token,
      ({ kid }) => this.#configuredKeys?.verifying ?? this.#publicKey(kid),
      {
        algorithms: [this.#configuredKeys?.method ?? ownMethod],
      },
    ).catch(() => undefined);
    const { username, stamp, exp = Number.POSITIVE_INFINITY } = result?.payload ?? {};
    if (typeof username !== 'string') return;
    if (stamp === undefined && this.#configuredKeys === undefined) return;
    this.#verified.set(token, {
      user: username,
      keyId: result?.protectedHeader.kid,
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
    const { user, keyId, stamp, validFor } = verified;
    if (validFor !== accounts && stamp !== undefined) {
      const key = this.#storedKey(keyId);
      if (key === undefined || stamp !== this.#stampOf(key.id, accounts.users.get(user))) return undefined;
    }
    verified.validFor = accounts;
    if (this.#configuredKeys === undefined) verified.expiresMs = performance.now() + this.#ttlSeconds * 1000;
    this.#verified.delete(token);
    this.#verified.set(token, verified);
    return user;
  }

  async #publishedKey(): Promise<OwnKey> {
    if (this.#ownKey !== undefined && this.#storedKey(this.#ownKey.id) !== undefined) return this.#ownKey;
    this.#publishing ??= this.#publish().finally(() => {
      this.#publishing = undefined;
    });
    return await this.#publishing;
  }

  /** Always creates a new key, because storing a deleted one again would make its tokens valid again. */
  async #publish(): Promise<OwnKey> {
    const { publicKey, privateKey } = generateKeyPairSync('ec', {
      namedCurve: 'P-256',
      publicKeyEncoding: { type: 'spki', format: 'der' },
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    });
    const key = { id: randomBytes(12).toString('base64url'), publicKey: publicKey.toString('base64') };
    const create = () => {
      const { isEnabled, tokenKeys } = this.#accounts();
      if (!isEnabled) throw etcdError('authNotEnabled');
      const entries = [accountChanges.tokenKeys([...tokenKeys, key].slice(-tokenKeysMax))];
      return encodeControl({ type: 'setMetadata', entries });
    };
    // An operator must be able to log in while the disk is full.
    await this.#kv.write(create, { freesSpace: true });
    this.#ownKey = { ...key, privateKey: createPrivateKey(privateKey) };
    return this.#ownKey;
  }

  #storedKey(id: string | undefined): TokenKey | undefined {
    return this.#accounts().tokenKeys.find((key) => key.id === id);
  }

  #publicKey(id: string | undefined): KeyObject {
    const stored = this.#storedKey(id);
    if (stored === undefined) throw etcdError('invalidAuthToken');
    const key =
      this.#parsed.get(stored) ??
      createPublicKey({ key: stored.publicKey, encoding: 'base64', format: 'der', type: 'spki' });
    this.#parsed.set(stored, key);
    return key;
  }

  /** Returns a value that changes with the user's password. It reveals nothing, because the stored hash has a salt. */
  #stampOf(keyId: string, user: User | undefined): string {
    return createHash('sha256').update(`${keyId} ${user?.password}`).digest('base64url').slice(0, 16);
  }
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
