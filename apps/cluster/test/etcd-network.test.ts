/** `synod etcd` on addresses that are not loopback, in a network namespace: its default, and the setups of its guide. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  cleanUp,
  requireProgram,
  type SkippableTest,
  Subprocess,
  temporaryDirectory,
} from '@synod/testing/internal/processes';
import { afterEach, expect, test } from 'vitest';

const inRepository = (file: string) => fileURLToPath(new URL(`../../../${file}`, import.meta.url));
const guide = await fs.readFile(inRepository('docs/guide/etcd-command.md'), 'utf8');
const advice = '--insecure-allow-any-client or SYNOD_INSECURE_ALLOW_ANY_CLIENT=true';
const ready = 'ready to serve client requests';
const certificate = '--cacert ca.pem --cert client.pem --key client.key';
const [, issue = '', firstMember = ''] = /^(synod certificates .*)\n([^`]*)/m.exec(guide) ?? [];

afterEach(cleanUp);

/** Returns a function that starts a shell command in a new namespace, which has the addresses of the guide. */
async function openNetwork(context: SkippableTest) {
  requireProgram(context, 'etcdctl', 'etcd-client');
  const unshare = ['--map-root-user', '--net', 'sh', '-ec'];
  const setup = 'ip link set lo up; for n in 1 2 3; do ip address add 10.0.0.$n/32 dev lo; done';
  if (spawnSync('unshare', [...unshare, setup]).status !== 0)
    context.skip('needs a network namespace and the program ip');
  const holder = new Subprocess(['unshare', ...unshare, `${setup}; echo up; exec sleep infinity`]);
  await holder.printed('up');
  const cwd = await temporaryDirectory('etcd-network');
  await fs.symlink(inRepository('apps/cluster/dist/main.js'), path.join(cwd, 'synod'));
  const enter = ['nsenter', `--target=${holder.pid}`, '--user', '--net', '--preserve-credentials'];
  const env = { PATH: `${cwd}:${process.env.PATH}`, no_proxy: '*', NO_PROXY: '*' };
  return (line: string, input?: string) =>
    new Subprocess([...enter, 'sh', '-c', `exec ${line}`], { cwd, env, input });
}

test('other machines need a login or a certificate, until a flag admits everyone', async (context) => {
  const run = await openNetwork(context);
  await run(issue).result();
  const urls =
    'http://10.0.0.1:2379,https://10.0.0.1:2379,http://127.0.0.1:2379,unix://plain:0,unixs://localhost:0';
  const start = async (flags: string) => {
    const member = run(`synod etcd --listen-client-urls ${urls} --cert-file a.pem --key-file a.key ${flags}`);
    await member.printed(ready);
    return member;
  };
  const ask = async (flags: string) => {
    const { stdout, stderr } = await run(`etcdctl --endpoints ${flags}`).ended;
    return stderr.includes(advice) ? 'refused' : stdout.trim();
  };
  const [far, secure] = ['http://10.0.0.1:2379', `https://10.0.0.1:2379 ${certificate}`];

  const plain = await start('');
  expect(plain.output).toContain('are refused at 10.0.0.1');
  for (const near of ['127.0.0.1:2379', 'unix://plain:0'])
    expect(await ask(`${near} put a b`), near).toBe('OK');
  const overTls = 'curl -sk --unix-socket localhost:0 https://localhost/v1/kv/a';
  expect(await run(overTls).result()).not.toContain(advice);
  for (const each of [far, secure]) expect(await ask(`${each} get a`), each).toBe('refused');
  await plain.stop();

  const verifying = await start('--trusted-ca-file ca.pem');
  expect([await ask(`${far} get a`), await ask(`${secure} get a`)]).toEqual(['refused', 'a\nb']);
  await verifying.stop();

  const open = await start('--insecure-allow-any-client');
  expect(await ask(`${far} get a`)).toBe('a\nb');
  await open.stop();

  const guarded = await start('');
  for (const line of ['user add root:secret', 'user grant-role root root', 'auth enable'])
    await run(`etcdctl ${line}`).result();
  await guarded.stop();
  expect((await start('')).output).not.toContain('are refused');
  expect([await ask(`${far} get a`), await ask(`${far} --user root:secret get a`)]).toEqual(['', 'a\nb']);
});

test('the cluster of the guide serves only certificates, also after the loss of a member', async (context) => {
  const run = await openNetwork(context);
  await run(issue).result();
  await run('cat > peers.token', 'only-the-members-know-this').result();
  const members = ['a', 'b', 'c'].map((name, at) =>
    run(
      firstMember
        .replace(/(?<= )a(?=[ .])/g, name)
        .replaceAll(' https://10.0.0.1', ` https://10.0.0.${at + 1}`),
    ),
  );
  await Promise.all(members.map((member) => member.printed(ready)));
  await members[0]?.stop();
  const put = (flags: string) =>
    run(`curl -fsS https://10.0.0.2:2379/v3/kv/put -d '{"key":"YQ=="}' ${flags}`).result();
  await expect.poll(() => put(certificate)).toContain('revision');
  await expect(put('--cacert ca.pem')).rejects.toThrow();

  if (!process.env.SYNOD_LONG) return;
  requireProgram(context, 'patroni', 'patroni');
  await run('cat > patroni.yml', /^etcd3:[^`]*/m.exec(guide)?.[0]).result();
  await run(
    `etcdctl --endpoints https://10.0.0.2:2379 ${certificate} put /service/pair/config '{"ttl":42}'`,
  ).result();
  expect(await run('patronictl -c patroni.yml show-config pair').result()).toContain('ttl: 42');
});
