import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { type JWTPayload, SignJWT, UnsecuredJWT } from 'jose';
import { describe, expect, it } from 'vitest';
import type { ReplicatedKv } from '../replication/replicated-kv.js';
import { Accounts } from './accounts.js';
import { Tokens } from './tokens.js';

const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey;
const curve = (namedCurve: string) => generateKeyPairSync('ec', { namedCurve }).privateKey;
const pemOf = (key: KeyObject) => String(key.export({ type: 'pkcs8', format: 'pem' }));
const accounts = new Accounts(new Map());
const tokensFor = (method: string, key: KeyObject) =>
  new Tokens({} as ReplicatedKv, () => accounts, { method, privateKey: pemOf(key), ttlSeconds: 60 }, 60);

describe.each([
  ['HS256', rsa],
  ['RS384', rsa],
  ['PS512', rsa],
  ['ES256', curve('P-256')],
  ['ES512', curve('P-521')],
])('a token that another service has signed with %s', (method, key) => {
  const sign = (claims: JWTPayload, alg = method) =>
    new SignJWT({ username: 'alice', ...claims })
      .setProtectedHeader({ alg })
      .sign(alg.startsWith('HS') ? Buffer.from(pemOf(key)) : key);
  const userOf = (token: string) => {
    const tokens = tokensFor(method, key);
    // Without `await`: the thread pool is left to snapshots and the application.
    tokens.verify(token);
    // The second check uses the caches.
    tokens.verify(token);
    return tokens.find(token, accounts)?.user;
  };

  it('is accepted at once', async () => {
    expect(userOf(await sign({ nbf: 1, exp: 2 ** 32 }))).toBe('alice');
  });

  it('is refused if it was changed, has another algorithm, or is not valid now', async () => {
    const [header, payload, signature] = (await sign({})).split('.');
    const [, other] = (await sign({ username: 'root' })).split('.');
    const tokens = [
      `${header}.${other}.${signature}`,
      `${header}.${payload}.${signature?.slice(4)}`,
      `${header}.${payload}.${signature}.x`,
      `bnVsbA.${payload}.${signature}`,
      new UnsecuredJWT({ username: 'alice' }).encode(),
      await sign({}, 'HS512'),
      await sign({ exp: 1 }),
      await sign({ nbf: 2 ** 32 }),
      await sign(JSON.parse('{"exp": "never"}')),
    ];
    expect(tokens.map(userOf)).toEqual(tokens.map(() => undefined));
  });
});

it('a short RSA key is refused', () => {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 1024 });
  expect(() => tokensFor('RS256', privateKey)).toThrow('fewer than 2048 bits');
});
