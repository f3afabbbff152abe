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

it.runIf(/nothing is published/i.test(read('getting-started'))).each([
  ['deployment', 'npm run install-into -- ../my-app cluster\n'],
  ['running-a-cluster', 'alias synod='],
  ['etcd-api', '../my-app etcd-server --save-dev\nnpm install --prefix ../my-app etcd3 vitest --save-dev\n'],
  ['../contributing/changing-formats', 'SYNOD_RECORD_RELEASE'],
  ['tutorial', '../my-app synod\nnpm run install-into -- ../my-app simulator --save-dev\n'],
])('the guide %s offers to copy only commands that work', async (name, working) => {
  const copied = await copiedFrom(name);
  expect(copied).not.toMatch(/npm install .*@synod\//);
  expect(copied).toContain(working);
});
