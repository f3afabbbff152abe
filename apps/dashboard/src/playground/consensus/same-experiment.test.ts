import { describe, expect, it } from 'vitest';
import { summarize } from './comparison.js';
import { faultScripts } from './fault-scripts.js';
import { sameExperiment } from './same-experiment.js';
import { openLink } from './scene.js';
import type { NodeAction, Script } from './script.js';
import { runScript, Simulation } from './simulation.js';

describe.each([
  ['raft', 'paxos'],
  ['paxos', 'raft'],
] as const)('from %s to %s', (engine, otherEngine) => {
  /** Writes on each of two successive leaders as soon as it is elected, crashes it, and restarts it later. */
  function crashTwoLeaders(seed: number): Script {
    const simulation = new Simulation({ engine, seed, nodeCount: 5, hasTimeouts: true });
    const crashed: NodeAction[] = [];
    while (crashed.length < 2) {
      simulation.advance();
      const node = simulation.leader;
      if (node === undefined) continue;
      simulation.act({ type: 'write', node });
      simulation.advanceTo(simulation.nowMs + 500);
      simulation.act({ type: 'crash', node });
      crashed.push({ type: 'restart', node });
    }
    for (const action of crashed) simulation.act(action);
    return simulation.finish().script;
  }

  it.each([1, 2, 3, 4, 5, 6])(
    'writes and crashes hit the leaders, and restarts the crashed nodes (seed %i)',
    (seed) => {
      const run = runScript(sameExperiment(crashTwoLeaders(seed), otherEngine).script);
      expect(summarize(run).confirmations).toHaveLength(2);
      expect(run.actionSteps.flatMap(({ notes }) => notes).join()).not.toContain('skipped');
      const [first, crash, second, again] = run.script.actions.map(({ node }) => node);
      expect([crash, again]).toEqual([first, second]);
    },
  );

  it('leaves the predefined scripts as they are', () => {
    for (const { query } of faultScripts) {
      const { script } = openLink(`?engine=${engine}&${query}`);
      expect(sameExperiment(script, otherEngine)).toEqual({
        script: { ...script, engine: otherEngine },
        notes: [],
      });
    }
  });
});

it('says so if the other engine has no leader to give an action to', () => {
  const { script } = openLink(
    `?engine=paxos&${faultScripts[0].query.replace('8000:write-n3', '8000:crash-n3')}`,
  );
  expect(sameExperiment(script, 'raft').notes.join()).toContain('n3 does not lead');
});
