/** The options with which a command connects to a running cluster or to a running etcd. */

import type { IncomingMessage } from 'node:http';
import { InvalidArgumentError } from '@synod/core';
import type { EtcdEndpoint } from '@synod/etcd-server/internal';
import { parseIntegerText } from '@synod/etcd-server/internal/http';
import { type Command, Option } from 'commander';
import { parseUrl } from '../addresses.js';
import { RestClient, type RestResult } from '../api/rest-client.js';
import { readSecurityFile, readTlsFiles } from '../security/security-files.js';
import { readClientSecurity, type SecurityFlags } from '../security/security-options.js';

/** Options of every command that connects to a cluster, as parsed from the command line. */
export interface EndpointFlags extends SecurityFlags {
  /** URLs, separated by commas. */
  readonly endpoint?: string;
  readonly timeoutMs: string;
  /** Only for commands that can print their response as JSON. */
  readonly json?: boolean;
  readonly user?: string;
}

/** The options that {@link addEtcdFlags} adds. */
export interface EtcdFlags {
  readonly etcdCacert?: string;
  readonly etcdCert?: string;
  readonly etcdKey?: string;
  readonly etcdUser?: string;
}

const endpointDefault = 'http://127.0.0.1:8700';

/** Adds the options of every command that connects to a cluster. */
export function addEndpointFlags(command: Command): Command {
  const endpoint = new Option(
    '--endpoint <urls>',
    `URLs of gateways or nodes, separated by commas or with the option repeated; if one is unreachable or not ready, the next is tried (default: ${endpointDefault})`,
  )
    .env('SYNOD_ENDPOINT')
    .argParser((urls, earlier?: string) => (earlier === undefined ? urls : `${earlier},${urls}`));
  const user = new Option('--user <name:password>', "login, if etcd's authentication is enabled");
  const { env } = process;
  return command
    .addOption(endpoint)
    .option('--timeout-ms <ms>', 'timeout of a request to one URL, in milliseconds', '5000')
    .option('--cacert <file>', 'certificate authorities of the server, in PEM', env.SYNOD_CACERT)
    .option('--cert <file>', 'client certificate to send, in PEM', env.SYNOD_CLIENT_CERT)
    .option('--key <file>', 'private key of the certificate, in PEM', env.SYNOD_CLIENT_KEY)
    .option('--token-file <file>', 'file whose first line is the token to send', env.SYNOD_CLIENT_TOKEN_FILE)
    .addOption(user.env('SYNOD_USER'));
}

/** Sends one request to the endpoints that the options name. See {@link RestClient.request}. */
export function requestOnce<Document>(
  flags: EndpointFlags,
  method: string,
  target: string,
  field: keyof Document & string,
): Promise<RestResult<Document>> {
  return withClient(flags, (client) => client.request<Document>(method, target, field));
}

/** Streams the response to a GET request from the endpoints that the options name. */
export function downloadFrom(
  flags: EndpointFlags,
  target: string,
  onEnd?: (response: IncomingMessage) => void,
): AsyncIterable<Uint8Array> {
  return clientOf(flags).download(target, onEnd);
}

/** Runs a function with a client of the endpoints that the options name, and closes the client afterwards. */
export async function withClient<Value>(
  flags: EndpointFlags,
  use: (client: RestClient) => Promise<Value>,
): Promise<Value> {
  const client = clientOf(flags);
  try {
    return await use(client);
  } finally {
    client.close();
  }
}

function clientOf(flags: EndpointFlags): RestClient {
  const timeoutMs = parseIntegerText(flags.timeoutMs, '--timeout-ms', 1, 60_000);
  return new RestClient(parseEndpoints(flags), timeoutMs, readClientSecurity(flags), flags.user);
}

/** Returns the distinct URLs of `--endpoint`, in their order. */
export function parseEndpoints({ endpoint = endpointDefault }: EndpointFlags): readonly string[] {
  return [...new Set(endpoint.split(',').map((url) => parseUrl(url.trim(), '--endpoint', 'http', 'https')))];
}

/** Adds the options for a connection to a running etcd. */
export function addEtcdFlags(command: Command): Command {
  return command
    .option('--etcd-cacert <file>', 'certificate authorities of the running etcd, in PEM')
    .option('--etcd-cert <file>', 'client certificate to send to etcd, in PEM')
    .option('--etcd-key <file>', 'private key of that certificate, in PEM')
    .option('--etcd-user <name:password>', 'etcd user with the root role (environment: ETCDCTL_USER)');
}

/** Returns how to connect to the etcd at a URL, or `undefined` if the argument is a file. */
export function parseEtcd(fileOrUrl: string, flags: EtcdFlags): EtcdEndpoint | undefined {
  // Treat USER:PASSWORD@HOST:PORT as a URL too. As a file name, it would appear in an error, password included.
  if (!fileOrUrl.includes('://') && !/^[\w.-]+:.*@[^@/]+:\d+$/.test(fileOrUrl)) return undefined;
  const { etcdCacert, etcdCert: cert, etcdKey: key, etcdUser = process.env.ETCDCTL_USER } = flags;
  const own = readTlsFiles({ cert, key }, ['--etcd-cert', '--etcd-key']);
  const [name, ...password] = etcdUser?.split(':') ?? [];
  if (name && password.length === 0)
    throw new InvalidArgumentError('--etcd-user has no password: use NAME:PASSWORD');
  return {
    url: parseUrl(fileOrUrl, 'the URL of etcd', 'http', 'https'),
    tls: { cert: own?.cert, key: own?.key, ca: etcdCacert && readSecurityFile(etcdCacert, '--etcd-cacert') },
    user: name ? { name, password: password.join(':') } : undefined,
  };
}
