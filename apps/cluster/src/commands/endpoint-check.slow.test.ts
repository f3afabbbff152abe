/** The check of the endpoints in `synod explain`, against the statuses of real nodes. */
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { embed } from '@synod/etcd-server';
import type { ExplainDocument, Finding } from '@synod/telemetry';
import { cleanUp, reservePorts, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { withEndpointCheck } from './endpoint-check.js';

const token = 'the-token-of-the-operators';
const tokenFile = join(await temporaryDirectory('endpoints'), 'token');
await writeFile(tokenFile, token, { mode: 0o600 });

afterAll(cleanUp);

const healthy: ExplainDocument = {
  timeMs: 0,
  verdict: 'healthy',
  headline: '',
  summary: '',
  findings: [],
  history: [],
  nodes: [],
};
const changing = { ...healthy, verdict: 'changing' } as const;

/** Checks `urls` while the cluster gives these diagnoses in turn. The last one is repeated. */
function check(urls: readonly string[], ...diagnoses: ExplainDocument[]): Promise<ExplainDocument> {
  const diagnose = async () => (diagnoses.length > 1 ? diagnoses.shift() : diagnoses[0]) ?? healthy;
  return withEndpointCheck({ endpoint: urls.join(), timeoutMs: '30000', tokenFile }, diagnose);
}

/** Founds a cluster of one node, always with the same options, and returns its URL. */
async function found(): Promise<string> {
  const store = await embed({
    id: 'n1',
    directory: await temporaryDirectory('endpoints'),
    serve: { port: 0, operatorToken: token },
  });
  onTestFinished(() => store.close());
  await expect
    .poll(async () => (await fetch(`${store.endpoint}/v1/health`)).status, { timeout: 30_000 })
    .toBe(200);
  return store.endpoint ?? '';
}

/** Returns the URL of a server that gives the same answer to each request. */
async function answering(status: number, document: object): Promise<string> {
  const server = createServer((_, response) => response.writeHead(status).end(JSON.stringify(document)));
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const unusedUrl = async () => `http://127.0.0.1:${await reservePorts()}`;

it('tells apart two clusters that were founded with the same options', async () => {
  const urls = [await found(), await found()];
  expect(await check(urls)).toMatchObject({
    verdict: 'degraded',
    findings: [{ code: 'ENDPOINTS_DIFFER', severity: 'critical', evidence: urls.map((node) => ({ node })) }],
  });
});

it('tells them apart by name if one epoch has no random part', async () => {
  const other = await answering(200, { state: 'running', cluster: 'other', configuration: { epoch: '0' } });
  const { findings } = await check([await found(), other]);
  expect(findings).toMatchObject([{ code: 'ENDPOINTS_DIFFER', severity: 'critical' }]);
});

it('does so too if the first cluster has another fault', async () => {
  const fault = { code: 'NO_QUORUM' } as Finding;
  const urls = [await found(), await found()];
  expect(await check(urls, { ...healthy, verdict: 'unavailable', findings: [fault] })).toMatchObject({
    verdict: 'unavailable',
    findings: [{ code: 'ENDPOINTS_DIFFER' }, fault],
  });
});

it('does not report nodes that are starting, and do not know the whole epoch yet', async () => {
  const starting = [
    await answering(200, { state: 'starting', configuration: {} }),
    await answering(200, { state: 'starting', configuration: { epoch: '0' } }),
    await answering(503, { error: { code: 'STARTING', message: '', effect: 'none', retryable: true } }),
  ];
  expect(await check([await found(), ...starting])).toEqual(healthy);
});

it('names an endpoint that does not answer, and a removed node', async () => {
  const unusable = [await unusedUrl(), await answering(200, { state: 'running', removed: true })];
  const { findings } = await check([await found(), ...unusable]);
  expect(findings).toMatchObject([
    { code: 'ENDPOINTS_DIFFER', severity: 'warning', cause: expect.stringContaining(unusable.join(' or ')) },
  ]);
});

it('leaves a restart to the diagnosis, even if that notices it a moment later', async () => {
  const urls = [await found(), await unusedUrl()];
  expect(await check(urls, changing)).toEqual(changing);
  expect(await check(urls, healthy, changing)).toEqual(changing);
});
