// Applies the `diff` blocks of a tutorial to the files that it saves, for the tutorial's section "The finished files".

const section = /^(<!-- finished files -->\n)[\s\S]*?^<!-- end finished files -->$/m;
const steps = /(?<text>.*?)^```(?<language>\w*)\n(?<code>.*?)^```$/gms;

/** Returns a page whose section between the markers shows each changed file in its last form. Throws if a change does not apply. */
export function withFinishedFiles(page) {
  return page.replace(section, (_, start, index) => {
    const files = changedFiles(page.slice(0, index)).map(
      ({ name, language, code }) =>
        `<details>\n<summary><code>${name}</code></summary>\n\n\`\`\`${language}\n${code}\`\`\`\n\n</details>\n\n`,
    );
    return `${start}\n${files.join('')}<!-- end finished files -->`;
  });
}

function changedFiles(page) {
  const files = new Map();
  for (const { groups } of page.matchAll(steps)) {
    const { text, language, code } = groups;
    const saved = /[Ss]ave\sthis\sas\s`(.+?)`/.exec(text)?.[1];
    if (saved !== undefined) files.set(saved, { name: saved, language, code, isChanged: false });
    if (language !== 'diff') continue;
    const name = [...text.matchAll(/\bIn `(.+?)`/g)].at(-1)?.[1];
    const before = code.replace(/^\+.*\n|^[- ]/gm, '');
    const after = code.replace(/^-.*\n|^[+ ]/gm, '');
    const parts = files.get(name)?.code.split(before) ?? [];
    if (parts.length !== 2) throw new Error(`${name} must contain these lines exactly once:\n${before}`);
    Object.assign(files.get(name), { code: parts.join(after), isChanged: true });
  }
  return [...files.values()].filter(({ isChanged }) => isChanged);
}
