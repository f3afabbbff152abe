/** The attacked cluster: three node processes and a gateway. Peers and clients authenticate with different tokens. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { programFile } from '@synod/etcd-tests';
import { cleanUp, reservePorts, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { createAuthority, issueCertificate } from '@synod/transport-ws/certificates';

/** The fields of a node's status that are read here. */
export interface AttackedNodeStatus {
  readonly id: string;
  readonly cluster: string;
  readonly pid: number;
  readonly addresses: { readonly peer: string; readonly client: string };
  readonly engine?: { readonly role: string; readonly term: number; readonly commitIndex: number };
  readonly clients: { readonly refusals: Readonly<Record<string, number>> };
  readonly transport?: { readonly refusals: Readonly<Record<string, number>> };
}

const clientToken = 'the-token-of-the-clients';
const clientHeaders = { authorization: `Bearer ${clientToken}` };

/** A running cluster. */
export interface AttackedCluster {
  /** Returns the status of all nodes. */
  statuses(): Promise<readonly AttackedNodeStatus[]>;
  /** Writes a key and returns whether the write was acknowledged. */
  write(value: string): Promise<boolean>;
}

/** Starts a cluster, passes it to a function, and then stops it and removes its data. */
export async function withCluster(usesTls: boolean, use: (cluster: AttackedCluster) => Promise<void>) {
  const folder = await temporaryDirectory('attacks');
  const port = String(await reservePorts(60));
  const args = ['demo', '--bare', '--nodes', '3', '--port', port, '--data', path.join(folder, 'data')];
  const tokens = [
    '--token-file',
    write(folder, 'clients', clientToken),
    '--peer-token-file',
    write(folder, 'peers', 'the-token-of-the-cluster'),
  ];
  const tls = usesTls ? certificates(folder) : [];
  const up = new Subprocess([process.execPath, programFile(), ...args, ...tokens, ...tls], {
    echoesErrors: true,
  });
  try {
    await up.printed('Ctrl-C stops');
    const gatewayUrl = /dashboard\s+(http:\/\/\S+)/.exec(up.output)?.[1] ?? '';
    const nodeUrls = [...up.output.matchAll(/node n\d\s+(http:\/\/\S+)/g)].map(([, url = '']) => url);
    await use({
      statuses: () => Promise.all(nodeUrls.map(statusOf)),
      write: (value) => put(gatewayUrl, value).catch(() => false),
    });
  } finally {
    await up.stop('SIGTERM');
    await cleanUp();
  }
}

async function statusOf(url: string): Promise<AttackedNodeStatus> {
  return JSON.parse(await (await fetch(`${url}/v1/status`, { headers: clientHeaders })).text());
}

async function put(url: string, body: string): Promise<boolean> {
  const headers = { ...clientHeaders, 'synod-timeout-ms': '5000' };
  const answer = await fetch(`${url}/v1/kv/steady`, { method: 'PUT', body, headers });
  await answer.arrayBuffer();
  return answer.ok;
}

function write(folder: string, name: string, text: string): string {
  const file = path.join(folder, name);
  fs.writeFileSync(file, text);
  return file;
}

function certificates(folder: string): string[] {
  const authority = createAuthority({ name: 'attacked', days: 1 });
  for (const id of ['n1', 'n2', 'n3', 'gateway']) {
    const { cert, key } = issueCertificate(authority, { dnsNames: [id], days: 1 });
    write(folder, `${id}.pem`, cert);
    write(folder, `${id}.key`, key);
  }
  const of = (name: string): string => path.join(folder, name);
  const ca = write(folder, 'ca.pem', authority.cert);
  return ['--peer-cert', of('{id}.pem'), '--peer-key', of('{id}.key'), '--peer-ca', ca];
}
