// While a page says that nothing is published, the button for copying belongs to the command that installs from a clone.
// The first release removes these notes, and with them the effect of this file.

const note = '**Nothing is published yet**';
const cloneCommand = /`(npm run install-into [^`]+)`/;
const synodPackage = /(?<=^| )(?:@synod\/([\w-]+)|(synod))(?= |$)/g;

/** A plugin of markdown-it that puts the working command after each note, and takes the button from the one before it. */
export function showWorkingInstall(markdown) {
  markdown.core.ruler.before('inline', 'working-install', ({ tokens, Token }) => {
    for (const inline of tokens.filter(
      ({ type, content }) => type === 'inline' && content.startsWith(note),
    )) {
      const at = tokens.indexOf(inline);
      const before = tokens[at - 2];
      const derived = before?.type === 'fence' ? commandsFor(before.content) : '';
      const command = cloneCommand.exec(inline.content)?.[1] ?? derived;
      if (command === '') continue;
      if (derived !== '' || before?.content.startsWith('npm install ')) before.meta = { isUnpublished: true };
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
    return tokens[at].meta?.isUnpublished ? html.replace(/<button[^>]* class="copy"><\/button>/, '') : html;
  };
}

/** Returns the commands that replace the local installations of Synod's packages in a code block. */
function commandsFor(block) {
  const installs = block.match(/^npm install (?!--global)[^#\n]*/gm) ?? [];
  return installs
    .flatMap((line) => {
      const names = [...line.matchAll(synodPackage)].map(([, scoped, plain]) => scoped ?? plain);
      const flags = line.includes('--save-dev') ? ['--save-dev'] : [];
      return names.length === 0 ? [] : ['npm run install-into -- ../my-app', ...names, ...flags].join(' ');
    })
    .join('\n');
}
