/**
 * Runs every file in `scenarios/` with the real engine and compares the results with the expected ones. With
 * `UPDATE_SCENARIOS=1` it updates the expected results and the documentation page.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseScenario, runScenario } from '@synod/testing/scenarios';
import { describe, expect, it } from 'vitest';
import { paxosScenarioEngine } from './paxos-scenario-engine.js';

const folder = new URL('./scenarios/', import.meta.url);
const page = new URL('./scenarios.md', import.meta.url);
const update = process.env.UPDATE_SCENARIOS === '1';
const names = readdirSync(fileURLToPath(folder))
  .filter((name) => name.endsWith('.txt'))
  .sort();

describe('scenarios', () => {
  it.each(names)('%s has the expected results', (name) => {
    const file = new URL(name, folder);
    const written = readFileSync(file, 'utf8');
    const played = runScenario(written, paxosScenarioEngine);
    if (update) writeFileSync(file, played);
    else expect(played).toBe(written);
  });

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
  return `# Multi-Paxos scenarios

Each row describes one scenario file in \`packages/paxos/test/scenarios\`. A scenario lists the inputs to a small cluster
and the expected outputs. The test suite checks the engine against every scenario.

Section numbers refer to *Paxos Made Simple* unless the row names another source. The scenario files write each ballot
as one number: 1024 × round + the proposer's node number. For example, node n2 uses ballot 2050 in round 2.

A test generates this page from the scenario files. \`packages/paxos/test/scenarios/README.md\` explains the file format.

| scenario | expected behaviour | source |
|---|---|---|
${rows.join('\n')}
`;
}
