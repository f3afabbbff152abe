/** The built command `npx @synod/etcd-server -- COMMAND`. On Windows, the command goes through the shell. */
import { fileURLToPath } from 'node:url';
import { cleanUp, runCommand } from '@synod/testing/internal/processes';
import { afterEach, expect, it } from 'vitest';

const server = [process.execPath, fileURLToPath(new URL('../dist/main.js', import.meta.url)), '--'];

afterEach(cleanUp);

it('finds npm, which is a batch file on Windows', async () => {
  expect(await runCommand(...server, 'npm', '--version')).toMatch(/^\d+\.\d+\.\d+/);
});

it('passes the endpoints, and the arguments unchanged', async () => {
  const words = ['a b', 'c"&d', 'e f\\', ''];
  const program = 'JSON.stringify([process.env.ETCDCTL_ENDPOINTS, ...process.argv.slice(1)])';
  const output = await runCommand(...server, process.execPath, '-p', program, ...words);
  expect(JSON.parse(output)).toEqual([expect.stringContaining('127.0.0.1:'), ...words]);
});
