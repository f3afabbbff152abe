/** Runs the server and the page of the guide "A machine as a web backend" against the built packages. */
import { fileURLToPath } from 'node:url';
import { cleanUp, runCommand, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterEach, expect, it } from 'vitest';

afterEach(cleanUp);

const pathOf = (name: string) => fileURLToPath(new URL(`../examples/web-backend/${name}`, import.meta.url));

it('the page gets a result and a refusal, and its bid survives a restart of the server', async () => {
  const cwd = await temporaryDirectory('web-backend');
  const server = new Subprocess([process.execPath, pathOf('server.ts')], { cwd });
  const runPage = () => runCommand(process.execPath, pathOf('page.ts'));
  await server.printed('listening');
  expect(await runPage()).toBe('accepted 100\nTOO_LOW bid at least 101\n');
  server.signal('SIGTERM');
  await server.result();
  expect(server.stderr).toBe('');
  const whileDown = runPage();
  server.start();
  expect(await whileDown).toBe('TOO_LOW bid at least 101\n'.repeat(2));
});
