/**
 * Operates a cluster that has mutual TLS, both tokens and users: runs every command that talks to a cluster, and
 * replaces a node by the commands that it prints.
 */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import type { ExplainDocument, MembersDocument, NodeStatusDocument } from '@synod/telemetry';
import { cleanUp, eventually, reservePorts, temporaryDirectory } from '@synod/testing/internal/processes';
import type { Command } from 'commander';
import { afterAll, expect, it } from 'vitest';
import type { ClusterDocument } from '../src/api/rest-documents.js';
import { withClient } from '../src/commands/endpoint.js';
import { createProgram } from '../src/commands/program.js';
import { Program } from './cluster-process.js';
import { printed } from './printed-commands.js';

/** The commands that this test does not run, with the reasons. It must run all others. */
const excused = {
  demo: 'starts a cluster of its own, which security.test.ts secures',
  etcd: 'is the server of "synod node" with other defaults, which etcd-command.test.ts secures',
  member: 'only groups its subcommands',
  restore: 'reads a file, or the etcd from which migration.test.ts migrates',
  replay: 'reads only files',
  'recover-quorum': 'works on the disk of a stopped node',
  wal: 'only groups its subcommands',
  'wal verify': 'works on the disk of a stopped node',
  'wal dump': 'works on the disk of a stopped node',
  'wal clear-mark': 'works on the disk of a stopped node',
};

const commands = namesBelow(await createProgram(''));
const executed = new Set<string>();
const folder = await temporaryDirectory('secured');
const firstPort = await reservePorts(10);

/** Nodes are known by their numbers. The gateway has the number 0. */
const founders = [1, 2, 3];
const clientUrl = (at: number) => `https://127.0.0.1:${firstPort + at}`;
const peerUrl = (at: number) => `wss://127.0.0.1:${firstPort + 5 + at}`;
const listOf = (urlOf: (at: number) => string) => founders.map((at) => `n${at}=${urlOf(at)}`).join();
const file = (name: string) => path.join(folder, name);

const credentials = '--cacert ca.pem --cert trusted.pem --key trusted.key --token-file clients.token';
const login = '--user root:secret --timeout-ms 30000';

afterAll(cleanUp);

it('every command works on a secured cluster, and none counts as a refusal', {
  timeout: 600_000,
}, async () => {
  await createSecrets();
  const [, , third = expect.fail()] = founders.map(startFounder);
  await enableUsers();
  await start(
    `gateway --listen ${firstPort} --nodes ${listOf(clientUrl)} --client-ca ca.pem ${credentials}`,
  ).printed(/gateway at/);
  await expectHealthy();

  await useKeysAndJobs();
  await monitor();
  await maintain();
  await expectHealthy();

  await addAndRemoveNode();
  await replaceNode(third);
  // The gateway may ask a new node for its events just before it learns that this node needs a login.
  await expectHealthy([1, 2]);

  // The replacement has kept the restriction on the certificates of clients.
  const refused = await start(
    `get color --endpoint ${clientUrl(3)} ${credentials.replaceAll('trusted', 'other')} ${login}`,
  ).ended;
  expect(refused.code, refused.stderr).toBe(5);
  expect([...executed, ...Object.keys(excused)].sort()).toEqual(commands.toSorted());
});

async function createSecrets(): Promise<void> {
  await run('certificates --dir . --nodes n1,n2,n3,n3-r1,n4,trusted,other');
  await fs.writeFile(file('clients.token'), 'the-token-of-the-clients');
  await fs.writeFile(file('peers.token'), 'the-token-of-the-cluster');
}

function startFounder(at: number): Program {
  return startNode(at, `--cluster orders --peers ${listOf(peerUrl)} --client-urls ${listOf(clientUrl)}`);
}

function startNode(at: number, cluster: string): Program {
  const flags = [
    `--id n${at} --data n${at} --client-listen ${firstPort + at} ${cluster}`,
    `--peer-cert n${at}.pem --peer-key n${at}.key --peer-ca ca.pem --peer-token-file peers.token`,
    `${credentials} --client-ca ca.pem --client-cert-allowed-hostname trusted`,
    '--record recordings --bcrypt-cost 4 --election-timeout-ms 3000',
  ];
  return start(`node ${flags.join(' ')}`);
}

async function enableUsers(): Promise<void> {
  for (const at of founders) await eventually(() => request(at, '/v1/health', 'healthy'));
  await request(1, '/v3/auth/user/add', 'header', { name: 'root', password: 'secret' });
  await request(1, '/v3/auth/user/grant', 'header', { user: 'root', role: 'root' });
  await request(1, '/v3/auth/enable', 'header', {});
  for (const at of founders) await expect.poll(() => statusOf(at)).toMatchObject({ needsLogin: true });
}

/** Checks that neither the gateway nor these nodes have refused credentials, and that the diagnosis finds nothing. */
async function expectHealthy(nodes = founders): Promise<void> {
  const { gateway } = await request<ClusterDocument>(0, '/v1/cluster', 'gateway');
  expect(gateway.refusals.UNAUTHORIZED).toBe(0);
  for (const at of nodes) expect((await statusOf(at)).clients.refusals.UNAUTHORIZED).toBe(0);
  const explain = async (): Promise<ExplainDocument> => JSON.parse(await operate('explain --json', 1));
  expect((await explain()).findings.map(({ code }) => code)).not.toContain('CLIENTS_REFUSED');
  // A change of members or a busy machine can affect the verdict for a while.
  await expect
    .poll(explain, { timeout: 120_000, interval: 1000 })
    .toMatchObject({ verdict: 'healthy', findings: [] });
}

async function useKeysAndJobs(): Promise<void> {
  await operate('put color red');
  expect(await operate('del color', 1)).toContain('deleted');
  await operate('put color green', 2);
  expect(await operate('get color')).toBe('green');

  const counts = { succeeded: 0, failed: 0, lost: 0, missed: 0 };
  const runs = { doneThrough: 0, queued: [], running: [], recent: [], counts };
  await operate(
    `put synod/schedules/invoices ${JSON.stringify({ expression: '@daily', timeZone: 'UTC', ...runs })}`,
  );
  const asEtcd =
    '--etcd-cacert ca.pem --etcd-cert trusted.pem --etcd-key trusted.key --etcd-user root:secret';
  expect(await run(`jobs ${clientUrl(1)} ${asEtcd} --token-file clients.token`)).toContain('invoices');
  expect(await operate('jobs', 1)).toContain('invoices');
  for (const verb of ['pause', 'resume', 'run', 'remove']) await operate(`jobs ${verb} invoices`);
}

async function monitor(): Promise<void> {
  expect(await operate('status')).toContain('orders');
  expect(await operate('top --interval-ms 100')).toContain('n3');
  await eventually(() => operate('may-stop n2'));
  expect(await operate('log-level info', 2)).toBe('info\n');
  expect(await operate('recording incident.synodrec')).toContain('n3');
  // Only the gateway of `synod demo` injects faults. This one says so after it has accepted the credentials.
  await expect(operate('fault pause n1')).rejects.toThrow('FAULTS_DISABLED');
}

async function maintain(): Promise<void> {
  await operate('backup monday.backup');
  await run('backup verify monday.backup');
  await operate('export snapshot.db --freeze');
  await operate('export --unfreeze');
  for (const command of ['alarm list', 'alarm disarm', 'compact']) await operate(command);
  await eventually(async () => {
    await operate('transfer-leadership n1');
    await operate('resync', 2);
  });
  await operate('put size 1');
}

async function addAndRemoveNode(): Promise<void> {
  const added = startNode(4, `--join ${clientUrl(0)} --listen ${new URL(peerUrl(4)).host}`);
  await added.printed(/clients at/);
  await eventually(() => operate('member add n4 --learner'));
  await eventually(() => operate('member promote n4'));
  expect(await voters()).toEqual(['n1', 'n2', 'n3', 'n4']);
  await operate('member remove n4');
  await added.stop('SIGTERM');
}

async function replaceNode(third: Program): Promise<void> {
  await third.stop('SIGKILL');
  await fs.rm(file('n3'), { recursive: true });
  const { stderr: advice } = await startFounder(3).ended;
  const command = (name: string) => printed(name, advice).replace('synod ', '');
  expect(advice).toContain('--peer-cert must be issued for n3-r1');
  for (const type of ['pem', 'key']) await fs.copyFile(file(`n3-r1.${type}`), file(`n3.${type}`));
  await start(command('node')).printed(/clients at/);
  expect(advice).toContain('add --user to the second command');
  await eventually(() => run(`${command('member replace')} ${login}`));
  expect(await voters()).toEqual(['n1', 'n2', 'n3-r1']);
  expect(await operate('get color', 3)).toBe('green');
}

async function voters(): Promise<readonly string[]> {
  const { members }: MembersDocument = JSON.parse(await operate('member list --json'));
  return members.flatMap(({ id, role }) => (role === 'voter' ? [id] : []));
}

/** Runs a command with all credentials, by default through the gateway. Returns its output. */
function operate(line: string, at = 0): Promise<string> {
  return run(`${line} --endpoint ${clientUrl(at)} ${credentials} ${login}`);
}

async function run(line: string): Promise<string> {
  const { code, stdout, stderr } = await start(line).ended;
  expect(code, `synod ${line}\n${stderr}`).toBe(0);
  return stdout;
}

/** Starts the program, and notes which command it runs. */
function start(line: string): Program {
  executed.add(commands.findLast((name) => line.startsWith(`${name} `)) ?? line);
  return new Program(line.split(' '), { cwd: folder });
}

function statusOf(at: number): Promise<NodeStatusDocument> {
  return request<NodeStatusDocument>(at, '/v1/status', 'state');
}

/** Sends a request without a login: POST if it has a body, otherwise GET. */
async function request<Document = Record<string, unknown>>(
  at: number,
  target: string,
  field: NoInfer<keyof Document & string>,
  body?: object,
): Promise<Document> {
  const tls = { cacert: file('ca.pem'), cert: file('trusted.pem'), key: file('trusted.key') };
  const flags = { endpoint: clientUrl(at), timeoutMs: '30000', tokenFile: file('clients.token'), ...tls };
  const method = body === undefined ? 'GET' : 'POST';
  return (await withClient(flags, (client) => client.request<Document>(method, target, field, body)))
    .document;
}

/** Returns the names of all subcommands, such as `member` and `member add`. Each precedes its own subcommands. */
function namesBelow(parent: Command): readonly string[] {
  return parent.commands.flatMap((command) => [
    command.name(),
    ...namesBelow(command).map((name) => `${command.name()} ${name}`),
  ]);
}
