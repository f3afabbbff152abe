/** Reads the steps of a tutorial, for the test that follows it and for its section "The finished files". */

/** A code block, with the text between the previous block and it. */
export interface Step {
  readonly text: string;
  readonly language: string;
  readonly code: string;
  /** For a `diff` block on the site: the lines that `code` replaces. */
  readonly replaced?: string;
}

/** The new content of a file. */
export interface Write {
  readonly name: string;
  readonly code: string;
  /** Whether the step changes a file, instead of showing it whole. */
  readonly isChange: boolean;
}

const steps = /(?<text>.*?)(?:^```(?<language>\w*)\n(?<code>.*?)^```$|(?!.))/gms;

/** Returns the steps of a page. The last ones have the text after the last block, and no code. */
export function parseSteps(markdown: string): Step[] {
  return [...markdown.matchAll(steps)].map(({ groups: { text = '', language = '', code = '' } = {} }) => ({
    text,
    language,
    code,
  }));
}

/**
 * Returns the file that a step saves or changes, if any. Throws unless the old lines of a change occur exactly once.
 *
 * @param files - The contents of the files so far, by name.
 */
export function writeOf(
  { text, language, code, replaced }: Step,
  files: ReadonlyMap<string, string>,
): Write | undefined {
  const saved = /[Ss]ave\sthis\sas\s`(.+?)`/.exec(text)?.[1];
  if (saved !== undefined) return { name: saved, code, isChange: false };
  if (replaced === undefined && language !== 'diff') return undefined;
  const name = [...text.matchAll(/\bIn `(.+?)`/g)].at(-1)?.[1] ?? '';
  const before = replaced ?? code.replace(/^\+.*\n|^[- ]/gm, '');
  const after = replaced === undefined ? code.replace(/^-.*\n|^[+ ]/gm, '') : code;
  const parts = files.get(name)?.split(before) ?? [];
  if (parts.length !== 2) throw new Error(`${name} must contain these lines exactly once:\n${before}`);
  return { name, code: parts.join(after), isChange: true };
}
