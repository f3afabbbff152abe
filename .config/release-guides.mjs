// Runs the examples of the main README and of the guides "Build a lock service" and "Upgrade" in a folder where `synod`
// is installed, and the counters on three processes of `raft` and `paxos`. Part of release-check.mjs.
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { root } from './pm.mjs';

const waitMsMax = 120_000;
const env = { ...process.env, FORCE_COLOR: '0' };
const ids = ['n1', 'n2', 'n3'];
const simulates = `import { simulate } from 'synod/testing'; import { locks } from './locks.js';
await simulate(locks, { commands: { acquire: () => undefined } });`;

/** Compiles the examples with `compile`, runs their tests, and kills and restarts their nodes. Throws on a failure. */
export async function runGuides(folder, compile, installSimulator) {
  const tutorial = filesOf('lock-service');
  const lineCount = tutorial.flatMap(([, text]) => text.match(/.+/g)).length;
  assert.ok(lineCount < 80, `the tutorial has ${lineCount} lines: it must have fewer than 80`);
  // docs/test/examples.test.ts runs the README's other examples, which need other packages.
  const page = fs.readFileSync(path.join(root, 'README.md'), 'utf8');
  const [, readme] = /#region example.*?```js\n(.*?)```/s.exec(page);
  const files = new Map([...tutorial, ...filesOf('upgrade'), ['tickets.ts', readme]]);
  for (const [name, text] of files) {
    assert.doesNotMatch(text, /from '\..*\.js'/, 'Node runs TypeScript only if imports name the .ts files');
    fs.writeFileSync(path.join(folder, name), text);
  }
  await compile(folder, [...files.keys()]);
  await assert.rejects(
    promisify(execFile)(process.execPath, ['--input-type=module', '-e', simulates], { cwd: folder }),
    {
      stderr: /npm install --save-dev @synod\/simulator[\s\S]*SIMULATOR_MISSING/,
    },
  );
  await installSimulator();
  for (const test of ['locks.test.js', 'upgrade.test.js'])
    await promisify(execFile)(process.execPath, [test], { cwd: folder, timeout: 3 * waitMsMax });
  const tickets = (await restartOneNode(folder, 'tickets.js', [])).map(numberOf);
  assert.deepEqual(tickets.sort(), [1, 2, 3, 4]);
  const tokens = (await restartOneNode(folder, 'node.js', ['n2', 'n3'])).map(numberOf);
  const ascending = [...new Set(tokens)].sort((left, right) => left - right);
  assert.deepEqual(tokens, ascending);
}

/**
 * Compiles and runs the two counters of an engine in a folder where its package is installed: that of the guide "Driving
 * an engine" with only the packages that it names, and then that of the README.
 */
export async function runCounters(folder, engine, compile, install) {
  const read = (file) => fs.readFileSync(path.join(root, file), 'utf8');
  const paxos =
    "import { createMultiPaxosEngine as createEngine, multiPaxosMessageCodec as codec } from '@synod/paxos';";
  // A node that has just started does not lead, so it refuses this command.
  const refused = "console.log('at the start', JSON.stringify(await propose(Uint8Array.of(1))));";
  const guide = read('docs/examples/engine-counter.ts') + refused;
  // docs/test/durable-counter.test.ts begins with one node. Here, all three start together.
  const [, readme, threePeers] = /## A durable cluster.*?```js\n(.*?)```.*?```ts\n(.*?)\n```/s.exec(
    read(`packages/${engine}/README.md`),
  );
  const counters = [
    [
      'guide',
      engine === 'raft' ? guide : guide.replace(/import .* from '@synod\/raft';/, paxos),
      ['@synod/core', '@synod/transport-ws'],
    ],
    ['readme', readme.replace(/^const peers = .*/m, threePeers), ['@synod/node']],
  ];
  for (const [name, text, packages] of counters) {
    await install(packages);
    // The counters count faster here, and those of the two engines run at the same time.
    const faster = text.replace('1000)', '50)');
    const program = engine === 'raft' ? faster : faster.replaceAll(/\b74(2\d)\b/g, '75$1');
    fs.writeFileSync(path.join(folder, `${name}.mts`), program);
    await compile(folder, [`${name}.mts`]);
    // n1 is down for long enough that the counter of the guide sends it a snapshot.
    await restartOneNode(folder, `${name}.mjs`, ['n2', 'n3'], 30);
    const lines = await restartOneNode(folder, `${name}.mjs`, []);
    for (const id of ids) {
      const totals = lines.filter((line) => line.startsWith(id)).map(numberOf);
      assert.deepEqual(
        totals,
        totals.toSorted((left, right) => left - right),
      );
      assert.ok(totals.at(-1) > 10, `${name}: ${id} has counted only to ${totals.at(-1)}`);
    }
    if (name === 'guide') checkOutcomes(lines.join('\n'));
  }
}

/** Checks that the counter of the guide reports refusals, and gives each command its own result. */
function checkOutcomes(output) {
  assert.match(output, /^at the start .*"effect":"none"/m);
  const results = output.match(/^outcome \{ total: \d+/gm) ?? [];
  assert.ok(results.length > 10, `only ${results.length} commands have a result`);
  assert.deepEqual(results, [...new Set(results)]);
}

function filesOf(example) {
  const directory = path.join(root, 'docs/examples', example);
  return fs.readdirSync(directory).map((name) => [name, fs.readFileSync(path.join(directory, name), 'utf8')]);
}

/**
 * Starts three nodes and waits until each has printed a line. Then kills n1, waits until each node in `meanwhile` has
 * printed another line, `times` times, and restarts n1. Returns the lines of this and all earlier calls for the program.
 */
async function restartOneNode(cwd, program, meanwhile, times = 1) {
  // All nodes append to one file, which keeps the order of their lines. Separate pipes lose it while this process is busy.
  const file = path.join(cwd, `${program}.log`);
  const output = fs.openSync(file, 'a');
  const lines = () => fs.readFileSync(file, 'utf8').split('\n').slice(0, -1);
  const nodes = [];
  const start = (id) => {
    const child = spawn(process.execPath, [program, id], { cwd, env, stdio: ['ignore', output, 'inherit'] });
    nodes.push({ child, closed: once(child, 'close') });
  };
  const kill = ({ child, closed }) => {
    child.kill('SIGKILL');
    return closed;
  };
  const printed = async (wanted) => {
    const from = lines().length;
    const endMs = performance.now() + waitMsMax;
    const hasPrinted = (id) => lines().some((line, index) => index >= from && line.startsWith(id));
    while (!wanted.every(hasPrinted)) {
      assert.ok(
        performance.now() < endMs,
        `${program}: not all of ${wanted} printed. The last lines:\n${lines().slice(-20).join('\n')}`,
      );
      await setTimeout(50);
    }
  };
  const killAll = () => Promise.all(nodes.map(kill));
  process.prependOnceListener('exit', killAll);
  try {
    for (const id of ids) start(id);
    await printed(ids);
    await kill(nodes[0]);
    for (let time = 0; time < times; time++) await printed(meanwhile);
    start('n1');
    await printed(['n1']);
  } finally {
    await killAll();
    process.off('exit', killAll);
    fs.closeSync(output);
  }
  return lines();
}

/** Returns the number at the end of a line. */
function numberOf(line) {
  return Number(line.split(' ').at(-1));
}
