/**
 * Runs the examples of the guides "Reliable delivery" and "Testing your application under faults"
 * against the built packages. The last includes their output;
 * update it with `vitest -u` after a change of the engine or the simulator.
 */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { cleanUp, runCommand } from '@synod/testing/internal/processes';
import { afterEach, expect, it } from 'vitest';

afterEach(cleanUp);

function runExample(name: string): Promise<string> {
  return runCommand(process.execPath, fileURLToPath(new URL(`../examples/${name}`, import.meta.url)));
}

it('the example of a stream delivers all lines despite 20 % loss', async () => {
  const output = await runExample('delivery-link.js');
  expect(output).toBe('intact: true\nsome were sent again: true\n');
});

it('the example of TLS over UDP delivers its message, and ends', async () => {
  expect(await runExample('delivery-tls.js')).toBe('a secret message\n');
});

it('the example over WebSocket survives three broken connections', async () => {
  const output = await runExample('delivery-websocket.js');
  expect(output).toMatch(/^300 messages over [4-9] connections, each once and in order: true\n$/);
});

it('in the guide to machines, a booking logs once, and an error keeps its name', async () => {
  const output = await runExample('handler-rules.js');
  expect(output).toBe('2000-01-01T00:00:00.000Z book: A1 is booked\nbooked\ntaken\nInvalidSeat\n');
});

it('in the guide to machines, an auction closes at its deadline', async () => {
  expect(await runExample('deadline.js')).toBe('accepted\ntoo late true\n');
});

it('a machine and keys keep an instant, a date and a zoned time', async () => {
  expect(await runExample('times.ts')).toBe(
    '2000-01-01T00:00:00Z 5 2030-03-04T09:00:00+01:00[Europe/Berlin]\n2030-03-04T08:00:00Z\n9\n',
  );
});

it('a task moves with the leadership, and its old token is refused', async () => {
  expect(await runExample('leader-task.js')).toBe(
    'the new token is greater: true\na late command of the old task is accepted: false\n',
  );
});

it('a restored node has the state of the backup, and its tokens still grow', async () => {
  expect(await runExample('backup-and-restore.js')).toBe(
    "taken by n1\n[ 'before the backup' ]\ntokens still grow: true\n",
  );
});

it('an embedded store shares its keys and locks with a remote client', async () => {
  expect(await runExample('embedded-store.js')).toBe('true undefined\n');
});

it('a job that fences its writes passes the simulation of applications', async () => {
  expect(await runExample('test-job.js')).toBe('3 runs: no number was used twice\n');
});

// The runs take about 25 s of processor time, which they share with the other test files.
it('a correct bank violates no rule in twenty runs', { timeout: 400_000 }, async () => {
  const output = await runExample('test-bank.js');
  expect(output).toContain('20 runs: every rule held');
  await expect(output).toMatchFileSnapshot('../examples/test-bank.txt');
});

it('a bank with an incomplete snapshot is found, and its script is reduced and repeated', async () => {
  // The seed and the faults change with the code of the node, so the guides show one possible output.
  const shown = read('../examples/test-forgetful-bank.txt');
  for (const output of [await runExample('test-forgetful-bank.js'), shown])
    expect(output).toMatch(
      /^(seed (\d+) violates a rule after .*)\n {2}equal states: .*\n {2}seed \2: [\s\S]*\nkept: \{"seed":\2,.*\nagain: \1\n$/,
    );
});

function runCode(code: string): Promise<string> {
  const resolved = code.replace(
    /'@synod\/([\w-]+)(\/\w+)?'/g,
    (_, name, entry = '') => `'${new URL(`../../packages/${name}/dist${entry}/index.js`, import.meta.url)}'`,
  );
  return runCommand(process.execPath, '--input-type=module', '-e', resolved);
}

const read = (file: string) => readFileSync(new URL(file, import.meta.url), 'utf8');
const examplesOf = (page: string) => read(page).match(/(?<=^```js\n).*?(?=^```)/gms) ?? [];

it('the example of a sender and a receiver delivers each block once, although packets are lost', async () => {
  const code = examplesOf('../guide/ack-retry.md').find((each) => each.includes('++packets % 3')) ?? '';
  expect(await runCode(code)).toBe('delivered 1\ndelivered 2\ndelivered 3\ndelivered 4\ndelivered 5\n');
});

// tutorials.test.ts runs the examples of the READMEs as they stand.
it('the main README commits a command with the import that it names for Multi-Paxos', async () => {
  const [consensus = ''] = examplesOf('../../README.md');
  const [, create = '', name = ''] =
    /For Multi-Paxos, use `(\w+)` from `(\S+)`/.exec(read('../../README.md')) ?? [];
  const paxos = consensus.replaceAll('createRaftEngine', create).replace('@synod/raft', name);
  expect(await runCode(paxos)).toMatch(/^. leads\n(. applies hello\n){3}$/);
});
