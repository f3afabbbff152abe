import { expect, it } from 'vitest';
import { parseSettings } from './settings.js';

it.each([
  [{ snapshotCount: 5 }, 'did you mean snapshotEntries?'],
  [{ heartbeatMS: 5 }, 'did you mean heartbeatMs?'],
  [{ directory: 'data' }, 'use openSystemNode instead of openNode, embed instead of startEtcd'],
  [{ timing: { electionTimeoutMs: 900 } }, 'write electionTimeoutMs directly in the options'],
])('names the setting that %o probably means', (options, advice) => {
  expect(() => parseSettings(options as object, 'node')).toThrow(advice);
});

it.each([
  ['a path', '/etc/synod/the-secret-of-tokens.key'],
  ['a list', ['the new secret of tokens', 'the old secret of tokens']],
  ['15 bytes', new Uint8Array(15)],
])('refuses %s as the secret of JWTs', (_, wrong) => {
  const parse = (privateKey: unknown) =>
    parseSettings({ jwt: { method: 'HS256', privateKey, ttlSeconds: 60 } } as object, 'store');
  expect(() => parse(new Uint8Array(16))).not.toThrow();
  expect(() => parse(wrong)).toThrow('a secret of at least 16 bytes');
});
