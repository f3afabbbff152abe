/**
 * Authentication tokens. Both kinds (`simple` and `jwt`) are signed JSON Web Tokens, so every node accepts them.
 *
 * At the first login after each start, a node creates a key pair. It keeps the private key in memory and replicates
 * the public key, so the stored data contains no key that can sign a token. The node signs `simple` tokens with this
 * private key, and `jwt` tokens with the key that the operator has configured.
 *
 * A token that a node issues carries the id of its public key, and is valid only while that key is stored. A cluster
 * made from a copy of the data creates its own key pairs, so the original cluster rejects the copy's tokens.
 *
 * A token becomes invalid when its user is deleted, the password changes, or authentication is disabled.
 */
import {
  constants,
  createHash,
  createHmac,
  createPrivateKey,
  createPublicKey,
  createSecretKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  timingSafeEqual,
  verify,
} from 'node:crypto';
import { InvalidArgumentError } from '@synod/core';
import { describeThrown, parseChoice } from '@synod/core/toolkit';
import { RpcError, status } from '@synod/etcd-client/internal/wire';
import type { JwtSettings } from '@synod/node';
import { loadCode } from '@synod/node/internal/tasks';
import { etcdError } from '../errors.js';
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
export interface Verified {
  readonly user: string;
  readonly keyId: unknown;
  /** A digest that changes with the user's password. Absent in tokens that another service has signed. */
  readonly stamp: unknown;
  /** Expiry on the monotonic clock. */
  expiresMs: number;
  /** The version of the accounts against which `stamp` was last validated. */
  validFor?: Accounts;
}

type Fields = Readonly<Record<string, unknown>>;

const verifiedMax = 50_000;
const forgedMax = 10_000;
/** Maximum number of stored public keys. Beyond it the oldest is dropped, and its tokens become invalid. */
const tokenKeysMax = 64;
/** RFC 7518 §3.3. */
const rsaBitsMin = 2048;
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
  /** Digests of tokens with a wrong signature. Cached because a refused call checks its token up to four times. */
  readonly #forged = new Set<string>();
  /** Cache of parsed public keys, because parsing a key takes longer than verifying a signature. */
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
    const { SignJWT } = await loadCode('the code for tokens', () => import('jose/jwt/sign'), 16);
    const exp = Math.ceil(Date.now() / 1000) + this.#ttlSeconds;
    return await new SignJWT({ username: name, stamp: this.#stampOf(id, user), exp })
      .setProtectedHeader({ alg: method, typ: 'JWT', kid: id })
      .sign(signing);
  }

  /** Verifies the signature of a token, and caches a valid token for {@link find}. */
  verify(token: string): void {
    if (this.#verified.has(token)) return;
    const { kid, username, stamp, nbf = 0, exp = Number.POSITIVE_INFINITY } = this.#claimsOf(token);
    if (typeof username !== 'string' || typeof exp !== 'number') return;
    if (typeof nbf !== 'number' || nbf * 1000 > Date.now() || exp * 1000 <= Date.now()) return;
    // Nodes sign only tokens with a stamp. This check stays, because a token without one could not be withdrawn.
    if (stamp === undefined && this.#configuredKeys === undefined) return;
    this.#verified.set(token, {
      user: username,
      keyId: kid,
      stamp,
      expiresMs: performance.now() + exp * 1000 - Date.now(),
    });
    for (const [oldest, { expiresMs }] of this.#verified) {
      if (this.#verified.size <= verifiedMax && expiresMs > performance.now()) break;
      this.#verified.delete(oldest);
    }
  }

  /** Returns the claims of a token that was verified and is still valid. */
  find(token: string, accounts: Accounts): Verified | undefined {
    const verified = this.#verified.get(token);
    if (verified === undefined || verified.expiresMs <= performance.now()) return undefined;
    if (this.isWithdrawn(verified, accounts)) return undefined;
    if (this.#configuredKeys === undefined) verified.expiresMs = performance.now() + this.#ttlSeconds * 1000;
    this.#verified.delete(token);
    this.#verified.set(token, verified);
    return verified;
  }

  /** Returns whether a change of the accounts has made a token invalid. Its expiry does not count. */
  isWithdrawn(verified: Verified, accounts: Accounts): boolean {
    const { user, keyId, stamp, validFor } = verified;
    if (validFor === accounts || stamp === undefined) return false;
    const key = this.#storedKey(keyId);
    if (key === undefined || stamp !== this.#stampOf(key.id, accounts.users.get(user))) return true;
    verified.validFor = accounts;
    return false;
  }

  /** Returns the claims of a token and the id of its key, or nothing if the token is malformed or not signed. */
  #claimsOf(token: string): Fields {
    const [, header = '', payload = '', signature = ''] = /^([\w-]+)\.([\w-]+)\.([\w-]+)$/.exec(token) ?? [];
    const fieldsOf = (part: string): Fields => JSON.parse(Buffer.from(part, 'base64url').toString());
    try {
      const { alg, kid, crit } = fieldsOf(header);
      const { method, verifying } = this.#configuredKeys ?? {
        method: ownMethod,
        verifying: this.#publicKey(kid),
      };
      // The signature is always verified with `method`. RFC 8725 §3.1 requires that `alg` names it too.
      if (alg !== method || crit !== undefined || verifying === undefined) return {};
      const digest = createHash('sha256').update(token).digest('base64');
      if (this.#forged.has(digest)) return {};
      if (isSigned(method, verifying, `${header}.${payload}`, Buffer.from(signature, 'base64url')))
        return { ...fieldsOf(payload), kid };
      if (this.#forged.add(digest).size > forgedMax) this.#forged.clear();
      return {};
    } catch {
      return {};
    }
  }

  async #publishedKey(): Promise<OwnKey> {
    if (this.#ownKey !== undefined && this.#storedKey(this.#ownKey.id) !== undefined) return this.#ownKey;
    this.#publishing ??= this.#publish().finally(() => {
      this.#publishing = undefined;
    });
    return await this.#publishing;
  }

  /** Creates a key pair and stores its public key. Reusing a deleted key would make its old tokens valid again. */
  async #publish(): Promise<OwnKey> {
    const { publicKey, privateKey } = generateKeyPairSync('ec', {
      namedCurve: 'P-256',
      publicKeyEncoding: { type: 'spki', format: 'der' },
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    });
    const key = { id: randomBytes(12).toString('base64url'), publicKey: publicKey.toString('base64') };
    // `control` commands may use the reserved disk space, so that an operator can log in while the disk is full.
    await this.#kv.control(() => {
      const { isEnabled, tokenKeys } = this.#accounts();
      if (!isEnabled) throw etcdError('authNotEnabled');
      const entries = [accountChanges.tokenKeys([...tokenKeys, key].slice(-tokenKeysMax))];
      return { type: 'setMetadata', entries };
    });
    this.#ownKey = { ...key, privateKey: createPrivateKey(privateKey) };
    return this.#ownKey;
  }

  #storedKey(id: unknown): TokenKey | undefined {
    return this.#accounts().tokenKeys.find((key) => key.id === id);
  }

  #publicKey(id: unknown): KeyObject | undefined {
    const stored = this.#storedKey(id);
    if (stored === undefined) return undefined;
    const key =
      this.#parsed.get(stored) ??
      createPublicKey({ key: stored.publicKey, encoding: 'base64', format: 'der', type: 'spki' });
    this.#parsed.set(stored, key);
    return key;
  }

  /** Returns a value that changes with the user's password. It reveals nothing, because the stored hash has a salt. */
  #stampOf(keyId: string, user: User | undefined): string {
    const password = user?.version === undefined ? user?.password : `${user.password} ${user.version}`;
    return createHash('sha256').update(`${keyId} ${password}`).digest('base64url').slice(0, 16);
  }
}

/**
 * Verifies a signature synchronously (RFC 7518 §3). `jose` is not used because it runs in Node's thread pool, where a
 * flood of forged tokens would delay snapshots and logins. On this thread, the work counts towards the limited
 * processing time that unauthenticated connections get.
 */
function isSigned(method: string, key: KeyObject, text: string, signature: Buffer): boolean {
  const hash = `sha${method.slice(2)}`;
  if (method.startsWith('HS')) {
    const expected = createHmac(hash, key).update(text).digest();
    return expected.length === signature.length && timingSafeEqual(expected, signature);
  }
  const padding = method.startsWith('PS') ? constants.RSA_PKCS1_PSS_PADDING : undefined;
  return verify(hash, Buffer.from(text), { key, padding, dsaEncoding: 'ieee-p1363' }, signature);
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
    if ((verifying.asymmetricKeyDetails?.modulusLength ?? rsaBitsMin) < rsaBitsMin)
      throw new Error(`the key has fewer than ${rsaBitsMin} bits`);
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
