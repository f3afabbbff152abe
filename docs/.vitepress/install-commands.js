// While the guides say that nothing is published, the button for copying belongs to the command that installs from a clone.
// The first release removes these notes, and with them the effect of this file.
import fs from 'node:fs';

const note = '**Nothing is published yet**';
const cloneCommand = /`(npm run install-into [^`]+)`/;
const synodPackage = /^(?:@synod\/([\w-]+)|(synod))$/;
const registryInstall = /^(?:[^#\n]*&& )?npm install (?:[^#&\n]* )?(?:@synod\/|synod(?!\S))/m;

/** A plugin of markdown-it that puts the working command after each note, and takes the button from those that fail. */
export function showWorkingInstall(markdown) {
  if (!fs.readFileSync(new URL('../guide/getting-started.md', import.meta.url), 'utf8').includes(note))
    return;
  markdown.core.ruler.before('inline', 'working-install', ({ tokens, Token }) => {
    for (const inline of tokens.filter(
      ({ type, content }) => type === 'inline' && content.startsWith(note),
    )) {
      const at = tokens.indexOf(inline);
      const before = tokens[at - 2];
      const derived = before?.type === 'fence' ? commandsFor(before.content) : '';
      const command = cloneCommand.exec(inline.content)?.[1] ?? derived;
      if (command === '') continue;
      inline.content = inline.content.replace(cloneCommand, 'the command below');
      tokens.splice(
        at + 2,
        0,
        Object.assign(new Token('fence', 'code', 0), { info: 'sh', content: `${command}\n` }),
      );
    }
  });
  const { fence } = markdown.renderer.rules;
  markdown.renderer.rules.fence = (tokens, at, ...rest) => {
    const html = fence(tokens, at, ...rest);
    return registryInstall.test(tokens[at].content)
      ? html.replace(/<button[^>]* class="copy"><\/button>/, '')
      : html;
  };
}

/** Returns the commands that replace the installations of Synod's packages in a code block. All of them are local. */
function commandsFor(block) {
  const installs = block.match(/(?<=^npm install )[^#\n]*/gm) ?? [];
  return installs
    .flatMap((line) => {
      const words = line.split(' ').filter((word) => /^[^-]/.test(word));
      const names = words.flatMap((word) => synodPackage.exec(word)?.slice(1).find(Boolean) ?? []);
      const others = words.filter((word) => !synodPackage.test(word));
      const flags = line.includes('--save-dev') ? ['--save-dev'] : [];
      if (names.length === 0) return [];
      const ours = ['npm run install-into -- ../my-app', ...names, ...flags].join(' ');
      return others.length === 0
        ? ours
        : [ours, ['npm install --prefix ../my-app', ...others, ...flags].join(' ')];
    })
    .join('\n');
}
