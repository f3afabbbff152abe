/** Checks the rights of the release workflow's jobs, and runs its scripts in a temporary repository, without a registry. */
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { cleanUp, needs, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterEach, expect, it } from 'vitest';

const workflow = readFileSync(new URL('../../.github/workflows/release.yml', import.meta.url), 'utf8');
const [defaults, ...jobs] = workflow.split(/^ {2}(?=\w+:\n {4}(?:needs|runs-on):)/m);
const { scripts } = JSON.parse(readFileSync(new URL('../../.config/package.json', import.meta.url), 'utf8'));
const commit = 'git -c user.name=a -c user.email=a@example.org commit --quiet --allow-empty --message a';
const unreleased = [commit];
const atRelease = [commit, 'git tag @synod/cluster@0.1.0'];
const afterRelease = [...atRelease, commit];

afterEach(cleanUp);

it(...needs('POSIX', 'a commit with tags is published only by a re-run'), async () => {
  expect(await runStep('due=', unreleased)).toBe('');
  expect(await runStep('due=', unreleased, 2)).toBe('');
  expect(await runStep('due=', atRelease)).toBe('');
  expect(await runStep('due=', atRelease, 2)).toBe('due=publish\n');
  expect(await runStep('due=', afterRelease)).toBe('due=publish\n');
});

it(...needs('POSIX', 'the upgrade test does not ask npm for the release of its own commit'), async () => {
  expect(await runStep('rolling-upgrade', unreleased)).toBe('');
  expect(await runStep('rolling-upgrade', atRelease)).toBe('');
  expect(await runStep('rolling-upgrade', afterRelease)).toContain('rolling-upgrade');
});

it(...needs('POSIX', 'a commit with changesets only updates the pull request'), async () => {
  const withFile = (name: string) => [
    ...atRelease,
    'mkdir .changeset',
    `touch .changeset/${name}`,
    'git add .',
    commit,
  ];
  expect(await runStep('due=', withFile('fix.md'))).toBe('due=version\n');
  expect(await runStep('due=', withFile('README.md'))).toBe('due=publish\n');
});

it('jobs with rights run no tests that install packages, and publishing waits for those tests', () => {
  expect(defaults).toContain('permissions:\n  contents: read\n\n');
  const privileged = jobs.filter((job) => /: write|secrets\./.test(job));
  expect(privileged.map((job) => job.split(':')[0])).toEqual(['version', 'publish', 'image', 'site']);
  for (const commands of [...privileged, scripts['release:version'], scripts['release:publish']])
    expect(commands).not.toMatch(
      /npm (install|test(?! -- docs\n))|npx|test\.mjs|release-check|cache|download-artifact/,
    );
  expect(privileged[1]).toContain('needs: [test, upgrade]');
  expect(privileged[1]).not.toContain(' if:');
  expect(jobs.find((job) => job.startsWith('test:'))).toContain('run: npm test -- --all --long\n');
});

it('npm is told to trust an environment that only the job publish uses', () => {
  const inEnvironment = jobs.filter((job) => /^ +(environment|name): npm$/m.test(job));
  expect(inEnvironment.map((job) => job.split(':')[0])).toEqual(['publish']);
  const checklist = readFileSync(new URL('../../.github/RELEASING.md', import.meta.url), 'utf8');
  expect(checklist).toMatch(/^npm trust github .* --environment npm /m);
  expect(checklist).toMatch(/create the environment `npm`.* only the branch `main`/);
});

it('every action is pinned to a commit', () => {
  expect(workflow).not.toMatch(/uses: (?!\S+@[0-9a-f]{40} )/);
});

it.each([
  ['https://github.com/owner/synod.git', 0],
  ['git@github.com:owner/synod.git', 0],
  ['git@work:owner/synod.git', 1],
  ['git@github.com-work:owner/synod.git', 1],
  ['ssh://git@work/owner/synod', 1],
  ['work:owner/synod', 1],
  ['../synod', 1],
])('the check of the origin %s before publishing exits with %i', async (origin, code) => {
  expect(scripts['release:publish']).toMatch(/^node release-origin\.mjs && /);
  const env = { PATH: process.env.PATH, GIT_DIR: await temporaryDirectory('origin') };
  execFileSync('git', ['init', '--quiet', '--bare'], { env });
  execFileSync('git', ['remote', 'add', 'origin', origin], { env });
  const script = fileURLToPath(new URL('../../.config/release-origin.mjs', import.meta.url));
  const { status, stderr } = spawnSync(process.execPath, [script], { env });
  expect(status).toBe(code);
  expect(stderr.includes('git remote set-url origin https://')).toBe(code === 1);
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
