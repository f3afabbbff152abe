/**
 * Runs every file in `scenarios/` with the real engine and compares the results with the expected ones. With
 * `UPDATE_SCENARIOS=1` it updates the expected results and the documentation page.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseScenario, runScenario } from '@synod/testing/scenarios';
import { describe, expect, it } from 'vitest';
import { raftScenarioEngine } from './raft-scenario-engine.js';
import { type Counterpart, type Suite, suites } from './tests-of-other-libraries.js';

const folder = new URL('./scenarios/', import.meta.url);
const page = new URL('./scenarios.md', import.meta.url);
const packages = new URL('../../', import.meta.url);
const update = process.env.UPDATE_SCENARIOS === '1';
const names = readdirSync(fileURLToPath(folder))
  .filter((name) => name.endsWith('.txt'))
  .sort();

describe('scenarios', () => {
  it.each(names)('%s has the expected results', (name) => {
    const file = new URL(name, folder);
    const written = readFileSync(file, 'utf8');
    const played = runScenario(written, raftScenarioEngine);
    if (update) writeFileSync(file, played);
    else expect(played).toBe(written);
  });

  it.each(suites.flatMap(({ counterparts }) => counterparts))(
    'test %s of another library has an equivalent here',
    (...[, ...ours]: Counterpart) => {
      for (const reference of ours) {
        const [file = '', test] = reference.split(': ');
        if (test === undefined) expect(names).toContain(`${file}.txt`);
        else expect(readFileSync(new URL(file, packages), 'utf8')).toContain(test);
      }
    },
  );

  it('the documentation page lists all scenarios', () => {
    const listed = pageOfScenarios();
    if (update) writeFileSync(page, listed);
    else expect(readFileSync(page, 'utf8')).toBe(listed);
  });
});

function pageOfScenarios(): string {
  const rows = names.map((name) => {
    const { title, paper } = parseScenario(readFileSync(new URL(name, folder), 'utf8'));
    return `| \`${name}\` | ${title} | ${paper} |`;
  });
  return `# Raft scenarios

Each row describes one scenario file in \`packages/raft/test/scenarios\`. A scenario lists the inputs to a small cluster
and the expected outputs. The test suite checks the engine against every scenario.

Section and figure numbers refer to the extended Raft paper unless the row names another source. "Dissertation" means
Diego Ongaro's *Consensus: Bridging Theory and Practice*. The \`forgetLeader\` input tells a node that the leader has failed.

A test generates this page from the scenario files. \`packages/raft/test/scenarios/README.md\` explains the file format.

| scenario | expected behaviour | source |
|---|---|---|
${rows.join('\n')}

## Tests of other Raft libraries

Each table maps the tests of another library to the equivalent Synod scenarios or tests.
${suites.map(tableOfSuite).join('')}`;
}

function tableOfSuite({ title, counterparts }: Suite): string {
  const rows = counterparts.map(([name, ...ours]) => `| ${name} | ${ours.map(wordsOf).join('; ')} |`);
  return `
### ${title}

| test in the other library | equivalent in Synod |
|---|---|
${rows.join('\n')}
`;
}

function wordsOf(reference: string): string {
  const [file = '', test] = reference.split(': ');
  return test === undefined ? `\`${file}.txt\`` : `\`${file}\`: ${test}`;
}
