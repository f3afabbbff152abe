/** Runs the shell scripts of the release workflow in a temporary repository, without a registry. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { cleanUp, needs, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterEach, expect, it } from 'vitest';

const workflow = readFileSync(new URL('../../.github/workflows/release.yml', import.meta.url), 'utf8');
const commit = 'git -c user.name=a -c user.email=a@example.org commit --quiet --allow-empty --message a';
const unreleased = [commit];
const atRelease = [commit, 'git tag @synod/cluster@0.1.0'];
const afterRelease = [...atRelease, commit];

afterEach(cleanUp);

it(...needs('POSIX', 'a commit with tags is published only by a re-run'), async () => {
  expect(await runStep('due=', unreleased)).toBe('');
  expect(await runStep('due=', unreleased, 2)).toBe('');
  expect(await runStep('due=', atRelease)).toBe('');
  expect(await runStep('due=', atRelease, 2)).toBe('due=true\n');
  expect(await runStep('due=', afterRelease)).toBe('due=true\n');
});

it(...needs('POSIX', 'the upgrade test does not ask npm for the release of its own commit'), async () => {
  expect(await runStep('rolling-upgrade', unreleased)).toBe('');
  expect(await runStep('rolling-upgrade', atRelease)).toBe('');
  expect(await runStep('rolling-upgrade', afterRelease)).toContain('rolling-upgrade');
});

/** Runs the commands of `history`, then the script that contains `text`. Returns its calls of npm, and its outputs. */
async function runStep(text: string, history: string[], attempt = 1): Promise<string> {
  const script = workflow.match(/(?<=run: \|\n)( {10}.*\n)+/g)?.find((each) => each.includes(text));
  const stubs = 'npm() { echo "$@"; }; npx() { echo "$@"; }';
  const lines = ['git init --quiet', ...history, stubs, 'touch outputs', `(${script})`, 'cat outputs'];
  return execFileSync('bash', ['-ec', lines.join('\n')], {
    cwd: await temporaryDirectory('workflow'),
    env: { PATH: process.env.PATH, GITHUB_OUTPUT: 'outputs', GITHUB_RUN_ATTEMPT: String(attempt) },
    encoding: 'utf8',
  });
}
