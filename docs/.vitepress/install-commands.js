// While the guides say that nothing is published, the site shows the commands that install from a clone.
// The first release removes these notes, and with them the effect of this file.
import fs from 'node:fs';

const note = '**Nothing is published yet**';
const synodPackage = /^(?:@synod\/([\w-]+)|(synod))$/;
const registryInstall = /^(?:[^#\n]*&& )?npm install (?:[^#&\n]* )?(?:@synod\/|synod(?!\S))/m;
/** A block that only makes a project, and installs packages into it. */
const setUp = /^(?:(?:mkdir|npm init|npm install(?! --global)) .*\n)+$/;

/** A plugin of markdown-it that replaces each block of installations. A block that also does something else only loses its button. */
export function showWorkingInstall(markdown) {
  if (!fs.readFileSync(new URL('../guide/getting-started.md', import.meta.url), 'utf8').includes(note))
    return;
  markdown.core.ruler.after('block', 'working-install', ({ tokens, src, env }) => {
    const folder = `../${/^mkdir (\S+) && cd \1$/m.exec(src)?.[1] ?? 'my-app'}`;
    const parse = (text) => {
      const parsed = [];
      markdown.block.parse(text, markdown, env, parsed);
      return parsed;
    };
    for (const block of tokens.filter(isRegistryInstall)) {
      const at = tokens.indexOf(block);
      // A paragraph has three tokens, and the second has its text.
      const hasNote = tokens[at + 2]?.content.startsWith(note) ?? false;
      const working = () => parse(instructionsFor(block.content, folder));
      if (setUp.test(block.content)) tokens.splice(at, hasNote ? 4 : 1, ...working());
      else if (hasNote) tokens.splice(at + 1, 3, ...working());
    }
  });
  const { fence } = markdown.renderer.rules;
  markdown.renderer.rules.fence = (tokens, at, ...rest) => {
    const html = fence(tokens, at, ...rest);
    return isRegistryInstall(tokens[at]) ? html.replace(/<button[^>]* class="copy"><\/button>/, '') : html;
  };
}

function isRegistryInstall({ type, content }) {
  return type === 'fence' && registryInstall.test(content);
}

/** Returns Markdown with the commands that install the packages of a block. `install-into` makes the folder and its package.json. */
function instructionsFor(block, folder) {
  const ours = [];
  const others = [];
  for (const line of block.match(/(?<=(?:^|&& )npm install )[^#&\n]*/gm)) {
    const words = line.split(' ').filter((word) => /^[^-]/.test(word));
    const flags = line.includes('--save-dev') ? ['--save-dev'] : [];
    const names = words.flatMap((word) => synodPackage.exec(word)?.slice(1).find(Boolean) ?? []);
    const foreign = words.filter((word) => !synodPackage.test(word));
    if (names.length > 0) ours.push(['npm run install-into --', folder, ...names, ...flags].join(' '));
    if (foreign.length > 0) others.push(['npm install', ...flags, ...foreign].join(' '));
  }
  const introduction = `${note}, so install from a clone of Synod's repository. Run these commands in the clone. They create the folder \`${folder}\` if necessary.`;
  return [introduction, '', '```sh', ...ours, `cd ${folder}`, ...others, '```'].join('\n');
}
