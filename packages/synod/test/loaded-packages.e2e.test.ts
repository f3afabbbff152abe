/** The built package loads only the packages that the application uses. */
import { readFileSync } from 'node:fs';
import { cleanUp, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, expect, it } from 'vitest';

afterAll(cleanUp);

/** Runs code that has the package as `synod`, and returns the URLs of the files that were loaded, one in each line. */
async function filesLoadedBy(code: string): Promise<string> {
  const program = `
    import { Session } from 'node:inspector';
    const synod = await import('synod');
    const node = { id: 'n1', directory: ${JSON.stringify(await temporaryDirectory('loaded'))} };
    const machine = synod.machine({ initial: { total: 0 }, commands: { add: (state) => ++state.total } });
    ${code}
    const session = new Session();
    session.connect();
    session.on('Debugger.scriptParsed', ({ params }) => console.log(params.url));
    session.post('Debugger.enable');`;
  const command = [process.execPath, '--input-type=module', '-e', program];
  return await new Subprocess(command, { cwd: new URL('..', import.meta.url) }).result();
}

/** Like {@link filesLoadedBy}, but returns the names of the packages. */
async function loadedBy(code: string): Promise<string[]> {
  const urls = await filesLoadedBy(code);
  const names = urls.matchAll(/\/packages\/([\w-]+)\/dist\/|.*\/node_modules\/([@\w-]+)\//g);
  return [...new Set(Array.from(names, ([, ours, other]) => String(ours ?? other)))].sort();
}

it('a client loads no code of a node, only the helpers with which `open` and `embed` would load it', async () => {
  const code = `await synod.connect('127.0.0.1:1').close();`;
  expect(await loadedBy(code)).toEqual(['balancer', 'core', 'croner', 'etcd-client', 'node', 'synod']);
  const urls = (await filesLoadedBy(code)).match(/^file:.*\/packages\/node\/dist\/.*/gm) ?? [];
  // The build names each source file in a comment.
  const folders = urls.flatMap(
    (url) => readFileSync(new URL(url), 'utf8').match(/(?<=^\/\/ src\/)[^/\n]+/gm) ?? [],
  );
  expect([...new Set(folders)]).toEqual(['tasks']);
});

it('a machine does not load the store', async () => {
  const loaded = await loadedBy(`const opened = await synod.open({ ...node, machine });
    await opened.commands.add();
    await opened.close();`);
  expect(loaded).toContain('msgpackr');
  expect(loaded).not.toContain('etcd-server');
  // Later, a blocked thread pool or a lack of file descriptors could prevent it.
  expect(loaded).toContain('telemetry');
});

it('the store does not load the runtime of machines', async () => {
  const loaded = await loadedBy(`const store = await synod.embed(node);
    await store.client.withLock('job', () => {});
    await store.close();`);
  expect(loaded).toContain('etcd-server');
  expect(loaded).not.toContain('msgpackr');
  expect(loaded).not.toContain('paxos');
});

it('the store does not load the main entry point of its package, which has startEtcd', async () => {
  const urls = await filesLoadedBy('await (await synod.embed(node)).close();');
  expect(urls).toContain('/etcd-server/dist/embedded/embedded-store.js');
  expect(urls).not.toContain('/etcd-server/dist/index.js');
  expect(urls).not.toContain('client-port');
  expect(urls).not.toContain('/ws/wrapper.mjs');
});

it('a node works after the first one was opened under fake timers', async () => {
  const loaded = await loadedBy(`const { mock } = await import('node:test');
    const { syncBuiltinESMExports } = await import('node:module');
    async function use() {
      const opened = await synod.open({ ...node, machine });
      for (let round = 0; round < 50; round++) await Promise.all(Array.from({ length: 20 }, () => opened.commands.add()));
      await opened.close();
    }
    mock.timers.enable({ apis: ['setImmediate'] });
    // Also replaces the names that modules have imported from node:timers.
    syncBuiltinESMExports();
    const ticker = setInterval(() => mock.timers.tick(1), 1);
    await use();
    clearInterval(ticker);
    mock.timers.reset();
    syncBuiltinESMExports();
    await use();`);
  expect(loaded).toContain('node');
});
