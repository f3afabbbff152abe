/** Vitest runs this before the tests that use built files, so that they never find missing or outdated ones. */
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

export function setup(): void {
  // `npm test` and `turbo test` have built already, and their other tasks are using the files.
  if (process.env.SYNOD_BUILT !== undefined || process.env.TURBO_HASH !== undefined) return;
  const pm = fileURLToPath(new URL('pm.mjs', import.meta.url));
  execFileSync(process.execPath, [pm, 'exec', 'turbo', 'run', 'build', '--output-logs=errors-only'], {
    stdio: 'inherit',
    env: { ...process.env, NODE_EXTRA_CA_CERTS: process.env.SYNOD_REGISTRY_CA_CERTS },
  });
  process.env.SYNOD_BUILT = '1';
}
