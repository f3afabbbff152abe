/** Users copy the examples of the pages, so those are formatted like the source. */
import * as fs from 'node:fs/promises';
import { createRequire } from 'node:module';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { cleanUp, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterEach, expect, it } from 'vitest';

const root = fileURLToPath(new URL('../..', import.meta.url));
const biome = createRequire(import.meta.url).resolve('@biomejs/biome/bin/biome');
const pages = ['*.md', 'docs/*.md', 'docs/{guide,contributing}/*.md', '{packages,apps}/*/*.md'];
/** A copy may be only a part of a file, and that file is formatted already. */
const writtenExamples = /(?<!<!-- copy \S+ -->\n+)^```(js|ts)\n(.*?)^```$/gms;

afterEach(cleanUp);

it('the formatter changes no example', async () => {
  const folder = await temporaryDirectory('examples');
  const { formatter, javascript } = JSON.parse(await fs.readFile(path.join(root, 'biome.json'), 'utf8'));
  await fs.writeFile(path.join(folder, 'biome.json'), JSON.stringify({ formatter, javascript }));

  const names = [];
  for await (const page of fs.glob(pages, { cwd: root })) {
    const text = await fs.readFile(path.join(root, page), 'utf8');
    for (const { 1: language, 2: code = '', index } of text.matchAll(writtenExamples)) {
      const line = text.slice(0, index).split('\n').length;
      const name = `${page.replaceAll(path.sep, '_')}_${line}.${language}`;
      await fs.writeFile(path.join(folder, name), code);
      names.push(name);
    }
  }

  const format = new Subprocess([process.execPath, biome, 'format', ...names], { cwd: folder });
  const { code } = await format.ended;
  expect(code, format.output).toBe(0);
});
