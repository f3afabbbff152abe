// An application with both kinds of nodes, on a system that refuses calls. It ends with the code 0 only if nothing was
// thrown into it, and if nothing keeps it alive. Arguments: a directory, a scenario, and the argument of the scenario.
import assert from 'node:assert/strict';
import dns from 'node:dns';
import { once } from 'node:events';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';
import os from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { isSynodError } from '@synod/core';
import { loadCode } from '@synod/node/internal/tasks';
import { connect, embed, machine, open, verifyBackup } from 'synod';

const [directory, scenario, argument] = process.argv.slice(2);
/** A limit that is computed from `performance.now()` has a fraction. */
const patient = { timeoutMs: 60_000.5 };
const counter = machine({
  initial: { total: 0 },
  commands: { add: (state) => ++state.total, log: (_state, _input, { log }) => log('a line') },
});
const products = { store: embed, machine: (options) => open({ machine: counter, ...options }) };
const start = (product, { id = 'n1', ...options } = {}) =>
  products[product]({ id, directory: `${directory}/${product}-${id}`, ...options });
const write = ({ client, commands }, limits) =>
  client?.keys('').put('a', 1, limits) ?? commands.add(undefined, limits);
const expectTyped = (error) => assert.ok(isSynodError(error), error);
const shortage = () => Object.assign(new Error('ENOMEM: injected'), { code: 'ENOMEM' });
/** Decides by its name whether a call is refused. */
let refuses;
let refusals = 0;

await interceptFiles();
const listened = process.eventNames();
await { running, opening, sockets, descriptors, output, moved }[scenario]();
assert.deepEqual(process.eventNames(), listened);

/** Refuses the calls that match a pattern while the nodes run and close. */
async function running() {
  const matches = (name) => new RegExp(argument).test(name);
  const nodes = [];
  for (const product in products) {
    const monitoring = { record: { directory: `${directory}/${product}-recording` } };
    const node = await start(product, { snapshotEntries: 5, monitoring });
    node.failed.catch(expectTyped);
    nodes.push(node);
  }
  await Promise.all(nodes.map((node) => write(node)));
  const blocking = [];
  for (const name of ['statSync', 'openSync', 'readFileSync', 'readdirSync'])
    fs[name] = new Proxy(fs[name], {
      apply(original, self, args) {
        if (String(args[0]).startsWith(directory)) blocking.push(`${name} ${args[0]}`);
        return Reflect.apply(original, self, args);
      },
    });
  syncBuiltinESMExports();
  refuses = matches;
  // Long enough for all periodic work.
  for (let round = 0; round < 10; round++)
    await Promise.allSettled([
      ...nodes.flatMap((node) => [write(node), node.metrics(), node.status()]),
      sleep(250),
    ]);
  refuses = undefined;
  assert.ok(refusals > 0);
  const outcomes = await Promise.allSettled(nodes.map((node) => write(node)));
  refuses = matches;
  await Promise.allSettled(nodes.map((node) => node.close()));
  refuses = undefined;
  assert.deepEqual(blocking, [], 'the main thread must not wait for the disk');
  console.log(outcomes.every(({ status }) => status === 'fulfilled') ? 'works' : 'stopped');
}

/** Refuses each call of a restart in turn. */
async function opening() {
  const first = await start(argument);
  await write(first, patient);
  await first.close();
  const files = [];
  observe(fs.promises, 'open', (_, opened) => files.push(opened.catch(() => ({ fd: -1 }))));
  const threads = [];
  observe(Worker.prototype, 'ref', (thread) => threads.push(thread));
  for (let position = 0; refusals === position; position++) {
    let calls = 0;
    refuses = () => calls++ === position;
    const node = await start(argument).catch(expectTyped);
    refuses = undefined;
    await node?.close().catch(expectTyped);
    const leaked = (await Promise.all(files.splice(0))).filter(({ fd }) => fd !== -1);
    if (node === undefined) assert.equal(leaked.length, 0, `call ${position} leaks a file`);
    assert.ok(
      threads.splice(0).every(({ threadId }) => threadId === -1),
      `call ${position} leaks a thread`,
    );
  }
  assert.ok(refusals > 50);
  const last = await start(argument);
  await write(last, patient);
  await last.close();
}

/** Breaks all connections of two clusters and a client, and refuses one step of the new ones. The argument is the first of eight ports. */
async function sockets() {
  const connections = [];
  const servers = [];
  const nodes = [];
  interceptSockets();
  observe(net.Socket.prototype, 'connect', (socket) => connections.push(socket));
  observe(net.Server.prototype, 'listen', (server) => servers.push(server));
  let port = Number(argument);
  for (const product in products) {
    const peers = { n1: `ws://localhost:${port++}`, n2: `ws://localhost:${port++}` };
    for (const id in peers)
      nodes.push(
        await start(product, { id, peers, ...(product === 'store' && { serve: { port: port++ } }) }),
      );
  }
  const client = connect(nodes[0].endpoint.replace('127.0.0.1', 'localhost'));
  const recover = (each) => write(each).catch((error) => expectTyped(error) ?? recover(each));
  await Promise.all(nodes.map(recover));
  for (const step of ['socket', 'dns', 'connect', 'options', 'read', 'write']) {
    refuses = (name) => name.startsWith(`${step}.`);
    refusals = 0;
    for (const socket of connections.splice(0)) socket.destroy();
    for (const server of servers.filter(({ listening }) => listening)) {
      // A refused accept, and then a connection to each port.
      server._handle.onconnection(-os.constants.errno.EMFILE);
      if (step === 'read') await visit(server);
    }
    do await Promise.all([write({ client }, { timeoutMs: 100 }).catch(expectTyped), sleep(100)]);
    while (refusals < 10);
    refuses = undefined;
    await Promise.all([...nodes, { client }].map(recover));
  }
  await client.close();
  await Promise.all(nodes.map((node) => node.close(patient)));
}

async function visit(server) {
  const address = server.address();
  const socket = net.connect(address.port ?? address, address.address).on('error', () => {});
  await once(server, 'connection');
  socket.destroy();
}

/** Makes each call that loads code with more and more free descriptors, until it succeeds. */
async function descriptors() {
  async function withFew(call, free = 0) {
    const held = [];
    assert.throws(() => {
      for (;;) held.push(fs.openSync(os.devNull));
    }, /EMFILE/);
    assert.ok(free < held.length);
    for (const file of held.splice(0, free)) fs.closeSync(file);
    const [{ value, reason }] = await Promise.allSettled([call()]);
    for (const file of held) fs.closeSync(file);
    if (reason === undefined) return value;
    assert.equal(reason.code, 'SYSTEM_REFUSED', reason);
    return await withFew(call, free + 8);
  }
  const node = await withFew(() => start(argument));
  await write(node, patient);
  await withFew(() => node.backup(`${directory}/backup`, patient));
  await withFew(() => node.metrics());
  await withFew(() => node.requestHandler());
  await withFew(() => verifyBackup(`${directory}/backup`));
  await assert.rejects(
    loadCode('a part', () => Promise.reject(shortage())),
    { code: 'SYSTEM_REFUSED', retryable: false },
  );
  await node.close(patient);
}

/** Logs and warns after the parent has closed the standard output and error, and then the input. */
async function output() {
  await once(process.stdin.resume(), 'end');
  const node = await start('machine');
  for (let round = 0; round < 3; round++) {
    const stop = node.whileLeading(() => assert.fail(`failure ${round}`));
    await Promise.all([once(process, 'warning'), node.commands.log(undefined, patient)]);
    stop();
  }
  await node.close(patient);
  assert.equal(process.stdout.listenerCount('error') + process.stderr.listenerCount('error'), 0);
}

/** Deletes the working directory to which the paths of a node were relative. */
async function moved() {
  Object.defineProperty(globalThis, 'structuredClone', { value: structuredClone, writable: false });
  fs.mkdirSync(`${directory}/work`);
  process.chdir(`${directory}/work`);
  const node = await start('machine', {
    directory: '../data',
    monitoring: { record: { directory: '../recording' } },
  });
  fs.rmdirSync(`${directory}/work`);
  process.chdir('.');
  await assert.rejects(start('machine', { backupDirectory: 'backups' }), /SynodError: backupDirectory/);
  process.chdir('/');
  await write(node, patient);
  assert.ok((await node.recording()).length > 0);
  await node.close(patient);
}

async function interceptFiles() {
  const functionsOf = (owner) => Object.keys(owner).filter((name) => typeof owner[name] === 'function');
  const reject = () => Promise.reject(shortage());
  const file = await fs.promises.open(new URL(import.meta.url));
  await file.close();
  const synchronous = functionsOf(fs).filter((name) => name.endsWith('Sync'));
  const ofFiles = ['read', 'write', 'stat', 'sync', 'datasync', 'truncate', 'utimes'];
  intercept(fs, 'fs', synchronous);
  intercept(fs.promises, 'promises', functionsOf(fs.promises), reject);
  intercept(Object.getPrototypeOf(file), 'file', ofFiles, reject);
  // The log makes its calls as messages to its thread, or stores them in shared memory.
  intercept(Worker.prototype, 'thread', ['postMessage']);
  intercept(Atomics, 'thread', ['store']);
  intercept(os, 'os', functionsOf(os));
  intercept(process, 'process', [
    'memoryUsage',
    'cpuUsage',
    'threadCpuUsage',
    'resourceUsage',
    'constrainedMemory',
    'cwd',
  ]);
}

/** The handles of sockets return the error numbers of the system. */
function interceptSockets() {
  const tcp = process.binding('tcp_wrap').TCP.prototype;
  const stream = Object.getPrototypeOf(tcp);
  const noBuffers = () => -os.constants.errno.ENOBUFS;
  intercept(net.Socket.prototype, 'socket', ['connect']);
  intercept(dns, 'dns', ['lookup'], (...args) => process.nextTick(args.at(-1), shortage()));
  intercept(tcp, 'connect', ['connect', 'connect6'], noBuffers);
  intercept(tcp, 'options', ['getsockname', 'getpeername', 'setNoDelay', 'setKeepAlive'], noBuffers);
  intercept(stream, 'read', ['readStart'], noBuffers);
  intercept(
    stream,
    'write',
    ['writev', 'writeBuffer', 'writeUtf8String', 'writeLatin1String', 'shutdown'],
    noBuffers,
  );
}

function intercept(owner, label, names, refuse = () => assert.fail(shortage())) {
  for (const name of names)
    owner[name] = new Proxy(owner[name], {
      apply(original, self, args) {
        if (!refuses?.(`${label}.${name}`)) return Reflect.apply(original, self, args);
        refusals++;
        return refuse(...args);
      },
    });
  syncBuiltinESMExports();
}

function observe(owner, name, onCall) {
  owner[name] = new Proxy(owner[name], {
    apply(original, self, args) {
      const result = Reflect.apply(original, self, args);
      onCall(self, result);
      return result;
    },
  });
  syncBuiltinESMExports();
}
