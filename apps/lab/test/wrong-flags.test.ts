/** The simulator's command explains a wrong flag in one line. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

const main = fileURLToPath(new URL('../dist/main.js', import.meta.url));

it.each([
  ['--script missing.json', 'missing.json'],
  ['--runtime --script {', '--script needs'],
  ['--bug misspelt', 'unknown bug misspelt'],
  ['--bugs misspelt', 'unknown bug misspelt'],
  ['--explore --bug misspelt', 'unknown bug misspelt'],
])('%s prints no stack', (flags, text) => {
  const args = [main, 'simulate', ...flags.split(' ')];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  expect(stderr.trim().split('\n')).toEqual([expect.stringContaining(text)]);
  expect(status).toBe(2);
});
