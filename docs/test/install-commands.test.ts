/** Until the first release, the site offers to copy no command that installs Synod from the registry. */
import fs from 'node:fs';
import { fileURLToPath } from 'node:url';
import { createMarkdownRenderer } from 'vitepress';
import { expect, it } from 'vitest';

const guides = new URL('../guide/', import.meta.url);
const read = (name: string) => fs.readFileSync(new URL(`${name}.md`, guides), 'utf8');

/** Returns the code blocks of a guide that have a button for copying. */
async function copiedFrom(name: string): Promise<string> {
  const plugin = await import(new URL('../.vitepress/install-commands.js', import.meta.url).href);
  const options = { highlight: (code: string) => code, config: plugin.showWorkingInstall };
  const html = (await createMarkdownRenderer(fileURLToPath(guides), options)).render(read(name));
  return (html.match(/class="copy">.*?<\/pre>/gs) ?? []).join('\n');
}

const isUnpublished = /nothing is published/i.test(read('getting-started'));

it.runIf(isUnpublished).each([
  ['deployment', 'npm run install-into -- ../my-app cluster\n'],
  ['running-a-cluster', 'alias synod='],
  ['etcd-api', '../my-app etcd-server --save-dev\ncd ../my-app\nnpm install --save-dev etcd3 vitest\n'],
  ['../contributing/changing-formats', 'SYNOD_RECORD_RELEASE'],
  ['tutorial', '../lock-service synod\nnpm run install-into -- ../lock-service simulator --save-dev\n'],
  ['tutorial-raft', '../shortener paxos\n'],
  ['transport-clients', 'cd ../live-views\nnpm install zod\nnpm install --save-dev esbuild\n'],
  ['transport-mesh', '../my-app transport-ws\n'],
])('the guide %s offers to copy only commands that work', async (name, working) => {
  const copied = await copiedFrom(name);
  expect(copied).not.toMatch(/npm install .*@synod\//);
  expect(copied).toContain(working);
});

it.runIf(isUnpublished)('every guide that installs a package says how to do so from a clone', () => {
  const installs = /npm install (?:[^`#\n]* )?(?:@synod\/|synod\b)/;
  const explains = /nothing is published|#install-a-package|install-into|alias synod=/i;
  const names = fs.globSync('*.md', { cwd: guides }).map((file) => file.slice(0, -'.md'.length));
  expect(names.filter((name) => installs.test(read(name)) && !explains.test(read(name)))).toEqual([]);
});
