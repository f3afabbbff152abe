/** The files in `deploy` refuse a token that was commented out, because changing the tokens would make it valid again. */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { runInNewContext } from 'node:vm';
import { cleanUp, needs, runCommand, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterEach, expect, test } from 'vitest';

const deploy = fileURLToPath(new URL('../../deploy', import.meta.url));
const commented = ['# retired\ncurrent\n', 'current\n  #retired\n'];

afterEach(cleanUp);

test('the application refuses a token file with a comment', async () => {
  // Only this function is run, because the whole program needs /etc/synod and fixed ports.
  const program = await fs.readFile(path.join(deploy, 'application/server.mjs'), 'utf8');
  const [source] = /^(function|const) tokens\b.*?(?=^const )/ms.exec(program) ?? [];
  const tokensIn = (text: string) => runInNewContext(`${source} tokens('a')`, { readFileSync: () => text });
  expect(tokensIn('current\r\n\n with#inside\n')).toEqual(['current', 'with#inside']);
  for (const text of commented) expect(() => tokensIn(text)).toThrow('starts with #');
});

test(...needs('POSIX', 'create-secrets.sh refuses a token file with a comment'), async () => {
  const directory = await temporaryDirectory('secrets');
  const secrets = path.join(directory, 'secrets');
  await fs.mkdir(secrets);
  const script = 'synod() { touch secrets/ca.pem secrets/n1.pem secrets/n1.key; }; cd "$1"; shift; . "$0"';
  const run = () =>
    runCommand('sh', '-c', script, path.join(deploy, 'create-secrets.sh'), directory, 'db1', 'n1');
  for (const name of ['peers.token', 'clients.token']) {
    for (const text of commented) {
      await fs.writeFile(path.join(secrets, name), text);
      await expect(run()).rejects.toThrow('starts with #');
    }
    await fs.writeFile(path.join(secrets, name), 'with#inside\nnext\n');
  }
  expect(await fs.readdir(secrets)).not.toContain('current.token');
  await run();
  expect(await fs.readFile(path.join(secrets, 'current.token'), 'utf8')).toBe('with#inside\n');
});
