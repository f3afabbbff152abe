/** The attacked cluster: three node processes and a gateway. Peers and clients authenticate with different tokens. */
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { reservePorts, Subprocess } from '@synod/testing/processes';
import { createAuthority, issueCertificate } from '@synod/transport-ws/certificates';
import { programFile } from '../synod-program.js';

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
export class AttackedCluster {
  /** URL of its gateway. */
  readonly gatewayUrl: string;
  readonly #up: Subprocess;
  readonly #folder: string;
  readonly #nodeUrls: readonly string[];

  private constructor(up: Subprocess, folder: string) {
    this.#up = up;
    this.#folder = folder;
    this.gatewayUrl = /dashboard\s+(http:\/\/\S+)/.exec(up.output)?.[1] ?? '';
    this.#nodeUrls = [...up.output.matchAll(/node n\d\s+(http:\/\/\S+)/g)].map(([, url = '']) => url);
  }

  /** Starts a cluster. */
  static async start(usesTls: boolean): Promise<AttackedCluster> {
    const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'synod-attacks-'));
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
    await up.printed('Ctrl-C stops').catch(async (error: unknown) => {
      await up.stop('SIGTERM');
      throw error;
    });
    return new AttackedCluster(up, folder);
  }

  /** Returns the status of all nodes. */
  async statuses(): Promise<readonly AttackedNodeStatus[]> {
    const ask = async (url: string): Promise<AttackedNodeStatus> =>
      JSON.parse(await (await fetch(`${url}/v1/status`, { headers: clientHeaders })).text());
    return await Promise.all(this.#nodeUrls.map(ask));
  }

  /** Writes a key and returns whether the write was acknowledged. */
  async write(value: string): Promise<boolean> {
    const url = `${this.gatewayUrl}/v1/kv/steady`;
    const headers = { ...clientHeaders, 'synod-timeout-ms': '5000' };
    return await fetch(url, { method: 'PUT', body: value, headers }).then(
      async (answer) => {
        await answer.arrayBuffer();
        return answer.ok;
      },
      () => false,
    );
  }

  /** Stops the cluster and removes its data. */
  async stop(): Promise<void> {
    await this.#up.stop('SIGTERM');
    fs.rmSync(this.#folder, { recursive: true, force: true });
  }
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
