/** Runs the examples of the client's README, and compares their output with their `// prints:` comments. */
import { readFileSync } from 'node:fs';
import { startEtcd } from '@synod/etcd-server';
import { cleanUp, Subprocess } from '@synod/testing/internal/processes';
import { afterAll, expect, test } from 'vitest';

const readme = readFileSync(new URL('../../../../packages/etcd-client/README.md', import.meta.url), 'utf8');
/** The release check runs the first example. */
const examples = [...readme.matchAll(/^```js\n([\s\S]*?)^```/gm)].map(([, code = '']) => code).slice(1);

afterAll(cleanUp);

test('the examples print what they say', async ({ onTestFinished }) => {
  const etcd = await startEtcd();
  onTestFinished(() => etcd.close());
  const all = examples.join('');
  const imports = all.match(/^import .*$/gm) ?? [];
  const blocks = examples.map(
    (code) =>
      `{ const client = connect('${etcd.endpoint}'); ${code.replace(/^import .*$/gm, '')}\nawait client.close(); }`,
  );
  const input = ["import { connect } from '@synod/etcd-client';", ...imports, ...blocks].join('\n');
  const script = new Subprocess([process.execPath, '--input-type=module'], {
    input,
    cwd: new URL('.', import.meta.url),
  });
  expect(await script.result()).toBe(
    [...all.matchAll(/\/\/ prints: (.*\n)/g)].map(([, line]) => line).join(''),
  );
  expect(script.stderr).toBe('');
});
