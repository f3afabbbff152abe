/** A cluster whose DNS server gives no answer for the names of lost members, with the system's real resolver. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { cleanUp, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, expect, it } from 'vitest';

const setUp = `
  ip link set lo up
  touch hosts
  printf 'nameserver 127.0.0.1\\noptions timeout:6 attempts:1\\n' > resolv.conf
  echo 'hosts: files dns' > nsswitch.conf
  for file in hosts resolv.conf nsswitch.conf; do mount --bind $file /etc/$file; done
  exec "$@"`;
const isolated = ['--mount', '--net', 'sh', '-ec', setUp, 'sh'];

afterAll(cleanUp);

it('two silent names block neither a restarted member, nor the application, nor the exit', {
  timeout: 240_000,
}, async (context) => {
  const cwd = await temporaryDirectory('resolver');
  if (spawnSync('unshare', [...isolated, 'true'], { cwd }).status !== 0)
    context.skip('needs root on Linux and the program ip (to give a process its own resolver)');
  const program = join(import.meta.dirname, 'support/silent-resolver.mjs');
  const application = new Subprocess(['unshare', ...isolated, process.execPath, program], { cwd });
  expect(await application.result()).toBe('done\n');
});
