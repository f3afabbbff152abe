// Applies the `diff` blocks of a tutorial to the files that it saves, for the tutorial's section "The finished files".
import { parseSteps, writeOf } from './tutorial-steps.ts';

const section = /^(<!-- finished files -->\n)[\s\S]*?^<!-- end finished files -->$/m;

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
  const contents = new Map();
  const files = new Map();
  for (const step of parseSteps(page)) {
    const write = writeOf(step, contents);
    if (write === undefined) continue;
    const { language } = write.isChange ? files.get(write.name) : step;
    contents.set(write.name, write.code);
    files.set(write.name, { ...write, language });
  }
  return [...files.values()].filter(({ isChange }) => isChange);
}
