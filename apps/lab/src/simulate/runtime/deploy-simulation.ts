/** Simulates deploys that change the `peers` option of real nodes, which run the key-value store. */
import {
  type DeployScript,
  deployFaultKinds,
  drawDeployScript,
  parseDeployScript,
  runDeploys,
} from '@synod/simulator/internal';
import type { Outputs, Parts, Run, RunOptions, Simulation } from '../simulation.js';
import { KvWorkload } from './kv-workload.js';

/** Returns the simulation of deploys. */
export function deploySimulation({ engine, nodes, faults: names }: RunOptions): Simulation {
  const faults = names && deployFaultKinds.filter((kind) => names.includes(kind));
  const run = async (script: DeployScript, parts: Parts = {}, { log }: Outputs = {}): Promise<Run> => {
    const subject = {
      engine,
      openNode: parts.openNode,
      createWorkload: () => new KvWorkload(parts.createStore),
    };
    const {
      script: _,
      finding,
      virtualMs,
      recoveryMs: __,
      ...counts
    } = await runDeploys(script, subject, { log });
    const verdict = finding
      ? `violated "${finding.rule}" at ${finding.atMs} ms: ${finding.message}`
      : 'violated no rule';
    const completed: Run = {
      result: { ...counts, seed: script.seed, rule: finding?.rule, virtualUs: virtualMs * 1000 },
      script,
      explanation: `seed ${script.seed} ${verdict}\n${JSON.stringify(script)}`,
      size: { node: script.nodes, fault: script.faults.length, request: counts.answered },
      shrink: async () => {
        for (const smaller of smallerScripts(script)) {
          const other = await run(smaller, parts);
          if (other.result.rule === finding?.rule) return await other.shrink();
        }
        return completed;
      },
    };
    return completed;
  };
  const runnable = (script: DeployScript) => ({
    faults: script.faults.length,
    run: (parts?: Parts, outputs?: Outputs) => run(script, parts, outputs),
  });
  return {
    situations: [],
    draw: (seed) => runnable(drawDeployScript(seed, { nodes, faults })),
    parse: (json) => runnable(parseDeployScript(json)),
  };
}

/** Returns the candidates for shrinking: copies of the script, each without one deploy round or one kind of fault. */
function smallerScripts(script: DeployScript): readonly DeployScript[] {
  const { rounds, faults } = script;
  return [
    ...rounds.map((round) => ({ ...script, rounds: rounds.filter((each) => each !== round) })),
    ...faults.map((kind) => ({ ...script, faults: faults.filter((each) => each !== kind) })),
  ];
}
