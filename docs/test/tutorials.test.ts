/** Follows each tutorial, and the first steps of the READMEs, from an empty folder. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { cleanUp } from '@synod/testing/internal/processes';
import { afterEach, expect, it } from 'vitest';
import { followSteps, followTutorial } from './tutorial-runner.js';

afterEach(cleanUp);

it.each([
  'docs/guide/tutorial-raft.md',
  'docs/guide/tutorial-balancer.md',
  'docs/guide/tutorial.md',
  'packages/raft/README.md',
  'packages/paxos/README.md',
  'packages/integrity/README.md',
  'packages/balancer/README.md',
  'packages/transport-ws/README.md',
  'packages/core/README.md',
  'docs/guide/live-views.md',
  'docs/guide/transport-mesh.md',
  'docs/guide/transport-server.md',
])('every step of %s prints what the page shows', { timeout: 300_000 }, async (page) => {
  await followTutorial(page);
});

it('every example of the main README prints what it shows', async () => {
  // The demo, the web page and the programs that serve etcd's API have their own tests.
  await followTutorial('README.md', (text) =>
    text.slice(text.indexOf('## Install'), text.indexOf('### The backend of a web page')),
  );
});

it('a page may install a package twice', async () => {
  const reader = await followSteps([{ text: '', language: 'sh', code: 'npm install zod\nnpm install zod' }]);
  expect(readdirSync(join(reader.folder, 'node_modules'))).toEqual(['zod']);
});

it('the log shipper works as its tutorial shows, and when either end is killed during a transfer', async () => {
  const reader = await followTutorial('docs/guide/tutorial-delivery.md');
  const stored = async () => Number(/web: (\d+)/.exec(await reader.start('node check.mjs').result())?.[1]);
  for (const [round, command] of ['node collector.mjs', 'node shipper.mjs web'].entries()) {
    const before = 900 + round * 3000;
    await reader.start(`node log.mjs web ${before + 1} ${before + 3000}`).result();
    await expect.poll(stored).toBeGreaterThan(before);
    const program = reader.terminalOf(command);
    await program.stop('SIGKILL');
    program.start();
    await expect.poll(stored, { interval: 500 }).toBeGreaterThanOrEqual(before + 3000);
  }
  expect(await reader.start('node check.mjs').result()).toContain(
    'web: 6900 lines, each once and in order: true',
  );
});
