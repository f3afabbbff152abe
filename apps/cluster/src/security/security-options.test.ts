import { X509Certificate } from 'node:crypto';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { InvalidArgumentError } from '@synod/core';
import { createAuthority, issueCertificate } from '@synod/transport-ws/certificates';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type FlagValues, formatFlags, readFlags, settingNames } from '../config/flags.js';
import { readNodeOptions } from '../config/read-node-options.js';
import { isValidForHost } from './peer-tls.js';
import { readClientSecurity, type SecurityFlags } from './security-options.js';

const authority = createAuthority({ name: 'test', days: 1 });
const pem = { ...issueCertificate(authority, { dnsNames: ['n1'], days: 1 }), ca: authority.cert };

async function read(values: FlagValues, host = '[::1]') {
  const peers = `n1=${values.peerCa === undefined ? 'ws' : 'wss'}://127.0.0.1:1`;
  const all = { id: 'n1', cluster: 'c', directory: folder, peers, clientListen: `${host}:2`, ...values };
  return await readNodeOptions(await readFlags('node', formatFlags(all, settingNames)));
}

let folder: string;
const file = (name: string): string => path.join(folder, name);
beforeAll(() => {
  folder = fs.mkdtempSync(path.join(os.tmpdir(), 'synod-options-'));
  for (const name of ['cert', 'key', 'ca'] as const) fs.writeFileSync(file(name), pem[name]);
  fs.writeFileSync(file('tokens'), '\n0123456789abcdef\n  fedcba9876543210  \n\n');
  fs.writeFileSync(file('short'), 'short');
  fs.writeFileSync(file('spaced'), 'sixteen bytes and more');
  fs.writeFileSync(file('empty'), '');
});
afterAll(() => fs.rmSync(folder, { recursive: true }));

describe('the options of certificates and tokens', () => {
  it('are read with their files', async () => {
    const tokens = ['0123456789abcdef', 'fedcba9876543210'];
    const peer = {
      peerCert: file('cert'),
      peerKey: file('key'),
      peerCa: file('ca'),
      peerTokenFile: file('tokens'),
    };
    expect((await read({})).peerSecurity).toEqual({ namesIds: true, allowsAnyPeer: false });
    expect((await read(peer)).peerSecurity).toMatchObject({
      tokens,
      tls: { ca: Buffer.from(pem.ca) },
    });
    const port = { cert: file('cert'), key: file('key'), clientCa: file('ca'), tokenFile: file('tokens') };
    expect((await read({}, '127.0.0.1')).clientSecurity).toEqual({});
    await expect(read({}, '0.0.0.0')).rejects.toThrow(/add --token-file or --client-ca/);
    expect((await read({ insecureAllowAnyClient: true }, '10.0.0.1')).clientSecurity).toEqual({});
    expect((await read(port, '0.0.0.0')).clientSecurity).toMatchObject({
      tokens,
      tls: { source: { files: [file('cert'), file('key'), file('ca')] }, key: Buffer.from(pem.key) },
    });
    expect(readClientSecurity({ cacert: file('ca'), tokenFile: file('tokens') })).toEqual({
      ca: Buffer.from(pem.ca),
      token: '0123456789abcdef',
      source: {
        files: [file('ca'), file('tokens')],
        versions: expect.any(String),
        read: expect.any(Function),
      },
    });
  });

  it('are refused where they do not belong together or cannot be read, and no message repeats a token', async () => {
    const wrong: readonly (readonly [SecurityFlags, string])[] = [
      [{ peerCert: file('cert') }, '--peer-cert, --peer-key and --peer-ca must be used together'],
      [
        { peerCert: file('cert'), peerKey: file('key') },
        '--peer-cert, --peer-key and --peer-ca must be used together',
      ],
      [{ peerTokenFile: file('nowhere') }, '--peer-token-file cannot be read'],
      [{ peerTokenFile: file('short') }, '16 to 1024 printable characters'],
      [{ cert: file('cert') }, '--cert and --key must be used together'],
      [{ clientCa: file('ca') }, 'with TLS need --cert and --key'],
      [{ cert: file('cert'), key: file('empty') }, 'which is empty'],
      [{ tokenFile: file('spaced') }, 'without spaces'],
      [{ tokenFile: file('empty') }, 'which is empty'],
    ];
    for (const [flags, message] of wrong) {
      await expect(read(flags)).rejects.toThrow(InvalidArgumentError);
      await expect(read(flags)).rejects.toThrow(message);
      await expect(read(flags)).rejects.not.toThrow('sixteen bytes');
    }
    expect(() => readClientSecurity({ key: file('key') })).toThrow('--cert and --key must be used together');
  });
});

it.each([
  [['db1.example.org'], true],
  [['*.example.org'], true],
  [['db*.example.org'], false],
  [[], false],
])(
  'a certificate with the DNS names %j is valid for the host in its common name: %s',
  (dnsNames, isValid) => {
    const host = 'db1.example.org';
    const { cert } = issueCertificate(authority, { commonName: host, dnsNames, days: 1 });
    expect(isValidForHost(new X509Certificate(cert), host)).toBe(isValid);
  },
);

it('a common name does not make a certificate valid for a host, even if checkHost accepts it, as on Deno', () => {
  const { cert } = issueCertificate(authority, { commonName: 'db1', dnsNames: ['db10'], days: 1 });
  const lenient = Object.assign(new X509Certificate(cert), { checkHost: (name: string) => name });
  expect(isValidForHost(lenient, 'db1')).toBe(false);
});
