/** What the application's process notices of a machine. Each test changes globals, so it has a process of its own. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

const programs = {
  'a process can make its globals read-only': `
    Object.defineProperty(globalThis, 'structuredClone', { writable: false });
    Object.freeze(Error.prototype);
    const { cause } = await handle(() => null.field).catch((error) => error);
    assert.match(cause.stack, /TypeError.*field/);
    assert.deepEqual(Object.keys(cause), ['message', 'name']);
    assert.equal(await handle(() => 1), 1);`,
  'a handler sees the real process, and leaves structuredClone as it was': `
    const functions = () => [process.exit, process.kill, process.emit];
    const before = functions();
    const native = structuredClone;
    let kept;
    await handle(() => assert.deepEqual(functions(), before));
    await handle(() => void (kept = structuredClone));
    assert.equal(structuredClone, native);
    assert.throws(() => kept(Symbol()), { name: 'DataCloneError' });`,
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
    const storage = new AsyncLocalStorage();
    const handlers = [];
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
