// Shows a `diff` block of a tutorial as code with marked lines, so that its button copies the new code, without signs.

const marks = { '+': ' diff add', '-': ' diff remove' };

/** A plugin of markdown-it. VitePress draws the signs of these classes, and leaves removed lines out of a copy. */
export function showChangesAsCode(markdown) {
  const { fence } = markdown.renderer.rules;
  markdown.renderer.rules.fence = (tokens, at, ...rest) => {
    const { info, content } = tokens[at];
    if (info !== 'diff') return fence(tokens, at, ...rest);
    const signs = content.split('\n').map((line) => line[0]);
    Object.assign(tokens[at], { info: 'ts', content: content.replace(/^[-+ ]/gm, '') });
    return fence(tokens, at, ...rest)
      .replace('<span class="lang">ts', '<span class="lang">diff')
      .replace(/<span class="line">(.*)(\n?)/g, (_, line, end) => {
        const sign = signs.shift();
        const lineBreak = sign === '-' && end !== '' ? '<span class="vp-copy-ignore">\n</span>' : end;
        return `<span class="line${marks[sign] ?? ''}">${line}${lineBreak}`;
      });
  };
}
