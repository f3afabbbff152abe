/**
 * Format of scenario files: comment lines explain the scenario, directives begin at the start of a line, and indented
 * lines contain the results of the directive above them. Only the indented lines are ever rewritten.
 */
import { parseString } from '@synod/core/toolkit';

/** A scenario is invalid or has failed, for example because an assertion (a `claim` directive) is false. */
export class ScenarioError extends Error {
  /** Always `ScenarioError`. */
  override readonly name = 'ScenarioError';
}

/** A directive: a line that executes something. */
export interface Directive {
  /** Line number in the file, from 1. */
  readonly line: number;
  /** The whole line. */
  readonly text: string;
  /** The words of the line. A word in double quotes may contain spaces and keeps its quotes. */
  readonly words: readonly string[];
}

/** A line of a scenario file. */
export type ScriptLine =
  /** A comment or an empty line, which is kept unchanged. */
  { readonly type: 'prose'; readonly text: string } | ({ readonly type: 'directive' } & Directive);

/** A parsed scenario. */
export interface Scenario {
  /** First comment line: a summary of the situation. */
  readonly title: string;
  /** The text after `Paper:` in the opening comment: the section of the paper that the scenario shows. */
  readonly paper: string;
  /** All lines except the results, in order. */
  readonly lines: readonly ScriptLine[];
}

const indented = /^\s+\S/;
const word = /"[^"]*"|\S+/g;

/**
 * Parses a scenario file. The expected results (the indented lines) are left out; see {@link Scenario}.
 *
 * @param text - The whole file.
 * @throws {@link ScenarioError} when the opening comment lacks its title or its `Paper:` line.
 */
export function parseScenario(text: string): Scenario {
  parseString(text, 'text');
  const lines: ScriptLine[] = [];
  for (const [offset, line] of text.trimEnd().split('\n').entries()) {
    if (indented.test(line)) continue;
    if (line.trim() === '' || line.startsWith('#')) lines.push({ type: 'prose', text: line.trimEnd() });
    else
      lines.push({
        type: 'directive',
        line: offset + 1,
        text: line.trimEnd(),
        words: line.match(word) ?? [],
      });
  }
  const opening = text.split('\n').filter((line) => line.startsWith('#'));
  const title = opening[0]?.slice(1).trim() ?? '';
  const paper = opening
    .find((line) => line.startsWith('# Paper: '))
    ?.slice('# Paper: '.length)
    .trim();
  if (title === '')
    throw new ScenarioError('a scenario must begin with a comment line that summarizes the situation');
  if (paper === undefined)
    throw new ScenarioError('the first comment must name its source, such as "# Paper: Raft §5.2"');
  return { title, paper, lines };
}

/**
 * Formats a scenario with the results of its directives.
 *
 * @param outcomeOf - Returns the results of a directive as lines, without the indentation of the first level.
 * @returns The whole file.
 */
export function writeScenario(
  scenario: Scenario,
  outcomeOf: (directive: Directive) => readonly string[],
): string {
  const written = scenario.lines.flatMap((line) =>
    line.type === 'prose' ? [line.text] : [line.text, ...outcomeOf(line).map((outcome) => `  ${outcome}`)],
  );
  return `${written.join('\n')}\n`;
}
