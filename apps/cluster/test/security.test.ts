/** Tests a cluster that uses TLS and tokens on all ports, configured with command line options only. */
import * as fs from 'node:fs';
import * as https from 'node:https';
import * as path from 'node:path';
import { connect as connectTls, type DetailedPeerCertificate } from 'node:tls';
import type { NodeStatusDocument } from '@synod/telemetry';
import { cleanUp, temporaryDirectory, waitFor } from '@synod/testing/internal/processes';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProcess, runSynod } from './cluster-process.js';

const token = 'the-token-of-the-clients';
let folder: string;
let gatewayUrl: string;
let nodeUrl: string;
const file = (name: string): string => path.join(folder, name);

beforeAll(async () => {
  folder = await temporaryDirectory('security');
  const made = await runSynod(['certificates', '--dir', folder, '--days', '2']);
  expect(made.stderr).toBe('');
  fs.writeFileSync(file('clients.token'), `${token}\n`);
  fs.writeFileSync(file('peers.token'), 'the-token-of-the-cluster\n');
  const clientFlags = [
    '--cert',
    file('{id}.pem'),
    '--key',
    file('{id}.key'),
    '--token-file',
    file('clients.token'),
  ];
  const peerFlags = [
    '--peer-cert',
    file('{id}.pem'),
    '--peer-key',
    file('{id}.key'),
    '--peer-ca',
    file('ca.pem'),
  ];
  const additional = ['--cacert', file('ca.pem'), '--peer-token-file', file('peers.token')];
  const args = [...clientFlags, ...peerFlags, ...additional];
  const cluster = await ClusterProcess.start({ allowFaults: false, args });
  gatewayUrl = cluster.gatewayUrl;
  [, nodeUrl = ''] = await cluster.up.printed(/node n1\s+(https:\/\/\S+)/);
});

afterAll(cleanUp);

interface ReceivedResponse {
  readonly status: number;
  readonly body: string;
  readonly headers: NodeJS.Dict<string | string[]>;
}

function get(
  url: string,
  headers: Readonly<Record<string, string>> = {},
  method = 'GET',
): Promise<ReceivedResponse> {
  return new Promise((resolve, reject) => {
    const ca = fs.readFileSync(file('ca.pem'));
    const request = https.request(url, { ca, headers, method, agent: false }, (incoming) => {
      let body = '';
      incoming.on('data', (chunk) => (body += chunk));
      incoming.on('end', () =>
        resolve({ status: incoming.statusCode ?? 0, body, headers: incoming.headers }),
      );
    });
    request.on('error', reject);
    request.end();
  });
}

const bearer = { authorization: `Bearer ${token}` };

async function status(): Promise<NodeStatusDocument> {
  return JSON.parse((await get(`${nodeUrl}/v1/status`, bearer)).body);
}

describe('a cluster with certificates and tokens', () => {
  it('can be used by commands with --cacert and --token-file', async () => {
    const flags = [
      '--endpoint',
      gatewayUrl,
      '--cacert',
      file('ca.pem'),
      '--token-file',
      file('clients.token'),
    ];
    expect(await runSynod(['put', 'color', 'green', ...flags])).toMatchObject({ code: 0 });
    expect(await runSynod(['get', 'color', ...flags])).toMatchObject({ code: 0, stdout: 'green' });
    const output = await runSynod(['status', ...flags]);
    expect(output.stdout).toContain('leader');
    expect((await status()).addresses.peer).toMatch(/^wss:/);
  });

  it('refuses clients without certificate authority or token, and counts the refusals', async () => {
    const withoutAuthority = await runSynod([
      'get',
      'color',
      '--endpoint',
      gatewayUrl,
      '--token-file',
      file('clients.token'),
    ]);
    expect(withoutAuthority.code).not.toBe(0);
    expect(withoutAuthority.stderr).toContain('certificate');
    const withoutToken = await runSynod([
      'get',
      'color',
      '--endpoint',
      gatewayUrl,
      '--cacert',
      file('ca.pem'),
    ]);
    expect(withoutToken.stderr).toContain('UNAUTHORIZED');
    for (const url of [gatewayUrl, nodeUrl]) {
      for (const authorization of [
        undefined,
        'Bearer wrong',
        `Basic ${btoa('me:wrong')}`,
        `Bearer ${token}x`,
      ]) {
        const response = await get(
          `${url}/v1/kv/color`,
          authorization === undefined ? {} : { authorization },
        );
        expect([response.status, JSON.parse(response.body).error.code]).toEqual([401, 'UNAUTHORIZED']);
        expect(response.headers['www-authenticate']).toContain('Basic');
      }
      expect((await get(`${url}/v1/kv/color`, bearer)).status).toBe(200);
      expect(
        (await get(`${url}/v1/kv/color`, { authorization: `Basic ${btoa(`me:${token}`)}` })).status,
      ).toBe(200);
      expect((await get(`${url}/v1/health`)).status).toBe(200);
      const text = (await get(`${url}/metrics`, bearer)).body;
      expect(text).toMatch(/^synod_client_refusals_total\{reason="UNAUTHORIZED"\} [45]$/m);
      for (const route of ['/metrics', '/readyz/linearizable_read'])
        expect((await get(url + route)).status, route).toBe(401);
    }
    expect((await status()).clients.refusals.UNAUTHORIZED).toBeGreaterThanOrEqual(4);
  });

  it('refuses writes from web pages of other origins, even if the browser sends the token', async () => {
    const headers = { authorization: `Basic ${btoa(`me:${token}`)}`, origin: 'https://evil.example' };
    for (const url of [gatewayUrl, nodeUrl])
      expect((await get(`${url}/v1/kv/color`, headers, 'DELETE')).status).toBe(403);
  });

  it('uses renewed certificates without a restart', async () => {
    const peerUrl = (await status()).addresses.peer;
    const serialNumbers = (): Promise<string[]> =>
      Promise.all([nodeUrl, gatewayUrl, peerUrl].map(serialNumber));
    const before = await serialNumbers();
    await runSynod(['certificates', '--dir', folder, '--days', '1', '--nodes', 'n1,gateway']);
    await waitFor('renewed certificates', async () => {
      const now = await serialNumbers();
      return now.every((serial, at) => serial !== before[at]);
    });
    expect((await get(`${gatewayUrl}/v1/kv/color`, bearer)).status).toBe(200);
  });
});

async function serialNumber(url: string): Promise<string> {
  const { hostname, port } = new URL(url);
  const cert = fs.readFileSync(file('client.pem'));
  const key = fs.readFileSync(file('client.key'));
  const socket = connectTls({ host: hostname, port: Number(port), cert, key, rejectUnauthorized: false });
  return await new Promise((resolve, reject) => {
    socket.on('error', reject);
    socket.on('secureConnect', () => {
      const certificate: DetailedPeerCertificate = socket.getPeerCertificate(true);
      resolve(certificate.serialNumber);
      socket.destroy();
    });
  });
}
