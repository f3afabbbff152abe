/** What the application's process notices of a machine. Each test changes globals, so it has a process of its own. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

const programs = {
  'a process can make its globals read-only': `
    for (const name of ['exit', 'abort']) Object.defineProperty(process, name, { writable: false });
    const { kill } = process;
    Object.defineProperty(process, 'kill', { get: () => kill, set: () => assert.fail() });
    Object.freeze(Error.prototype);
    await assert.rejects(handle(() => process.exit(1)), ({ cause }) => /^run has called/.test(cause.message));
    const { cause } = await handle(() => null.field).catch((error) => error);
    assert.match(cause.stack, /TypeError.*field/);
    assert.deepEqual(Object.keys(cause), ['message', 'name']);
    process.kill(process.pid, 0);
    Object.preventExtensions(process);
    await assert.rejects(handle(() => process.exit(1)), /has called process.exit/);
    Object.freeze(process);
    assert.equal(await handle(() => 1), 1);`,
  'replaced globals leave no trace': `
    const before = Object.getOwnPropertyDescriptors(process);
    process.on('newListener', (name) => console.log(name));
    let kept;
    await handle(() => void (kept = { kill: process.kill, structuredClone }));
    assert.deepEqual(Object.getOwnPropertyDescriptors(process), before);
    kept.kill(process.pid, 0);
    assert.throws(() => kept.structuredClone(Symbol()), { name: 'DataCloneError' });
    await assert.rejects(handle(() => kept.kill(process.pid, 0)), /has called process.exit/);
    await handle(() => void (process.abort = assert.fail));
    assert.equal(process.abort, assert.fail);`,
  'no callback runs in the asynchronous context of another call': `
    const user = () => storage.getStore();
    const asBoth = (call) => Promise.all(['alice', 'bob'].map((name) => storage.run(name, call, user)));
    await handle(user);
    assert.deepEqual(await asBoth(handle), ['open', 'open']);
    assert.deepEqual(await asBoth(node.read), ['alice', 'bob']);
    const seen = [];
    await new Promise((resolve) => storage.run('task', () => node.whileLeading(({ signal }) => {
      signal.onabort = () => seen.push(user());
      resolve(seen.push(user()));
    })));
    await storage.run('alice', () => node.close());
    assert.deepEqual(seen, ['task', 'task']);`,
};

it.for(Object.entries(programs))('%s', async ([, program]) => {
  const code = `
    import assert from 'node:assert/strict';
    import { AsyncLocalStorage } from 'node:async_hooks';
    import { machine } from 'synod';
    import { openCluster } from 'synod/testing';
    const [storage, handlers] = [new AsyncLocalStorage(), []];
    const running = machine({ initial: {}, commands: { run: (_, at) => handlers[at]() } });
    const cluster = await storage.run('open', () => openCluster(running, { size: 1 }));
    const node = cluster.node('n1');
    const handle = (handler) => node.commands.run(handlers.push(handler) - 1);
    ${program}
    await cluster.close();
    console.log('done');`;
  const options = { cwd: import.meta.dirname };
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ['--input-type=module', '-e', code],
    options,
  );
  expect(stdout).toBe('done\n');
});
