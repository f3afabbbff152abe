/** Runs the examples of the guides in the section "Coordinate" against the built packages. */
import { readdirSync, readFileSync } from 'node:fs';
import {
  cleanUp,
  needs,
  reserveAddress,
  reservePorts,
  runCommand,
  Subprocess,
  temporaryDirectory,
  waitFor,
} from '@synod/testing/internal/processes';
import { afterAll, describe, expect, it } from 'vitest';

afterAll(cleanUp);

const ids = ['n1', 'n2', 'n3'];
const read = (file: string) => readFileSync(new URL(`../${file}`, import.meta.url), 'utf8');
const lineCount = (code: string) => code.trimEnd().split('\n').length;

/** Returns an example with free ports and a temporary directory. */
async function localized(name: string, source = read(`examples/${name}.js`)): Promise<string> {
  let code = source.replaceAll('data/', `${await temporaryDirectory(name)}/`);
  for (const address of code.match(/127\.0\.0\.1:7\d+/g) ?? [])
    code = code.replace(address, await reserveAddress());
  return code;
}

function start(code: string, ...values: string[]): Subprocess {
  const command = [process.execPath, '--input-type=module', '-e', code, 'example', ...values];
  return new Subprocess(command, { cwd: new URL('../examples', import.meta.url) });
}

let server: Subprocess | undefined;

/** Replaces etcd's default address by that of a server which the tests share. */
async function onServer(code: string): Promise<string> {
  server ??= start(`import { startEtcd } from '@synod/etcd-server';
    console.log((await startEtcd()).endpoints[0], 'is ready');
    setInterval(() => {}, 60_000);`);
  const [, url = ''] = await server.printed(/(\S+) is ready/);
  return code.replace('http://127.0.0.1:2379', url);
}

/** Makes the change that the guide "Leader election" describes. */
function connecting(code: string): Promise<string> {
  const [lines = ''] = /^const client = connect.*\n.*/m.exec(read('guide/leader-election.md')) ?? [];
  const local = lines.replace(/\[.*\]/, "['http://127.0.0.1:2379']");
  return onServer(
    code
      .replace("{ embed } from 'synod'", "{ connect } from 'synod'")
      .replace(/^.*await embed[\s\S]*SIGTERM.*$/m, local),
  );
}

/** Starts the job several times, kills the process that runs it, and expects that one other takes over. */
async function expectTakeover(code: string, names: readonly string[]): Promise<void> {
  const withShortTtl = code.replace(/\}\);\n$/, '}, { ttlMs: 3000 });');
  const servers = names.map((id) => start(withShortTtl, id));
  const tokensOf = ({ stdout }: Subprocess) => (stdout.match(/\d+(?=\n)/g) ?? []).map(Number);
  const leader = await waitFor('a leader', () => servers.find((one) => tokensOf(one).length > 0));
  await leader.stop();
  const last = Math.max(...tokensOf(leader));
  await waitFor('a greater token', () => servers.flatMap(tokensOf).some((token) => token > last));
  await Promise.all(servers.map((one) => one.stop()));
  const tokens = servers.flatMap((one) => [...new Set(tokensOf(one))]);
  expect(tokens, 'no token is shared').toEqual([...new Set(tokens)]);
}

it('the job has at most 10 lines; the registry has at most 15', () => {
  expect(lineCount(read('examples/leader-election.js'))).toBeLessThanOrEqual(10);
  expect(lineCount(read('examples/cron-job.js'))).toBeLessThanOrEqual(10);
  expect(lineCount(read('examples/service-discovery.js'))).toBeLessThanOrEqual(15);
});

it('the programs of different pages share no port and no directory', () => {
  const guides = readdirSync(new URL('../guide', import.meta.url)).map((name) => `guide/${name}`);
  const readmes = ['..', '../packages/raft', '../packages/paxos'].map((folder) => `${folder}/README.md`);
  const used = [...guides, ...readmes].flatMap((page) => {
    // This program joins the cluster of the tutorial, and this call recovers the node of the embedded store's guide.
    const text = read(page)
      .replace(read('examples/lock-service/replace-node.ts'), '')
      .replace("recoverQuorum({ directory: 'data/synod' })", '');
    return [...new Set(text.match(/ws:\/\/127\.0\.0\.1:7\d+|(?<=directory: .)data\/[\w${}-]+/g))];
  });
  expect(used).toEqual([...new Set(used)]);
});

it(...needs('POSIX', "the README's ticket program closes at a deploy while its call waits"), async () => {
  const [, source = ''] = /#region example.*?```js\n(.*?)```/s.exec(read('../README.md')) ?? [];
  const announcing = source.replace('close());', "$& console.log('is open');");
  const alone = start(await localized('tickets', announcing), 'n1');
  await alone.printed('is open');
  expect(await alone.stop('SIGTERM')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('is closed'),
  });
});

describe.concurrent('the guide', () => {
  describe.each([
    ['cron-job', 'report for'],
    ['leader-election', 'runs the job'],
    ['service-discovery', 'hello from'],
    ['stream-server', 'order 0'],
  ])('with the program %s', (name, working) => {
    it(...needs('Linux', 'closes at a deploy, and exits after a disk error'), async () => {
      const code = (await localized(name)).replace(/, n2: .*'/, '');
      const port = String(await reservePorts());
      const first = start(code, 'n1', port);
      await first.printed(working);
      expect(await first.stop('SIGTERM')).toMatchObject({ code: 0 });

      // An idle store does not use its disk.
      const writes = "globalThis.setInterval(() => client.keys('').put('a', 1).catch(() => {}), 200);";
      const second = start(code.replace(/await embed.*/, `$& ${writes}`), 'n1', port);
      await waitFor('output', () => second.stdout !== '');
      await runCommand('prlimit', `--pid=${second.child.pid}`, '--fsize=100:');
      expect(await second.ended).toMatchObject({ code: 1, stderr: expect.stringContaining('EFBIG') });
    });
  });

  it('"Cron jobs" runs a job in one process', async () => {
    const job = start(await localized('cron-job'));
    await job.printed(/report for \d+-/);
    await job.stop();
  });

  it('"Autoscaling" moves parts to a new replica, and back when it is stopped', async () => {
    const code = await onServer(read('examples/autoscaled.js'));
    const first = start(code);
    await first.printed(/(opens.*){4}/s);
    const second = start(code);
    await second.printed(/(opens.*){2}/s);
    expect(await second.stop('SIGTERM')).toMatchObject({ code: 0 });
    await first.printed(/(opens.*){6}/s);
    await first.stop();
  });

  it('"Leader election" moves a job to another of three servers', async () => {
    await expectTakeover(await localized('leader-election'), ids);
  });

  it('"Leader election" does the same on a separate store', async () => {
    await expectTakeover(await connecting(read('examples/leader-election.js')), ['n1', 'n2']);
  });

  it('"Service discovery" spreads requests, and hides the death of an instance', async () => {
    const embedded = (await localized('service-discovery')).replace('setInterval(500)', 'setInterval(100)');
    // Three more embedded nodes take too much CPU time for every run.
    const code = process.env.SYNOD_LONG === undefined ? await connecting(embedded) : embedded;
    const port = await reservePorts(ids.length);
    const [caller, victim, other] = ids.map((id, at) => start(code, id, String(port + at)));
    for (const id of ids) await caller?.printed(`hello from ${id}`);
    await victim?.stop();
    const answers = () => caller?.stdout.match(/.+/g) ?? [];
    const before = answers().length;
    await waitFor('more answers', () => answers().length > before + 10);
    await Promise.all([caller?.stop(), other?.stop()]);
    expect(answers().filter((answer) => !answer.startsWith('hello from'))).toEqual([]);
  });

  it('"Locks" refuses an old holder, and stops the work of a broken lock', async () => {
    expect((await start(await localized('locks')).result()).split('\n')).toEqual([
      'a second attempt gets undefined',
      'the old holder: CONDITION_FAILED',
      'new holder: printed',
      'old holder: refused',
      'the work ends with SESSION_LOST',
      'a third export gets undefined',
      '',
    ]);
  });

  it('"Configuration" validates, mirrors, changes and watches settings', async () => {
    const output = await start(await localized('configuration')).result();
    expect(output).toMatch(/^refused: INVALID_VALUE\nsearch: 60 upload: 10\nrenamed: true\npercent: 100\n/);
    expect(output).toMatch(
      /\nnow: \{ upload: \{ perMinute: 10 \}, find: \{ perMinute: 120 \} \}\nput find, delete search\n$/,
    );
  });

  it('"Coming from" removes a key with its session', async () => {
    expect(await start(await onServer(read('examples/coming-from.js'))).result()).toBe('online\nundefined\n');
  });

  it('"The store or a machine?" counts with both', async () => {
    const output = await start(await localized('store-or-machine')).result();
    expect(output).toBe('the store has sold 1\nthe machine has sold 1\n');
  });
});
