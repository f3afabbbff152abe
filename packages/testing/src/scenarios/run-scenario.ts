/** Runs a scenario with a real engine and returns the scenario's text with the actual results filled in. */
import type { EngineMessage } from '@synod/core';
import { DirectiveRunner } from './directives.js';
import { ScenarioCluster } from './scenario-cluster.js';
import type { ScenarioEngine } from './scenario-engine.js';
import { parseScenario, ScenarioError, writeScenario } from './script.js';

/**
 * Runs a scenario.
 *
 * @param text - The scenario file.
 * @param engine - The engine to run it with.
 * @returns The file with the actual results: equal to `text` when nothing has changed.
 * @throws {@link ScenarioError} when a directive is invalid, a claim is false, or safety is violated. The message
 * contains the line and the last output.
 *
 * @example
 * ```ts
 * runScenario(text, raftScenarioEngine) === text; // true if all results are as expected
 * ```
 */
export function runScenario<Message extends EngineMessage>(
  text: string,
  engine: ScenarioEngine<Message>,
): string {
  const cluster = new ScenarioCluster(engine);
  const runner = new DirectiveRunner(cluster);
  return writeScenario(parseScenario(text), (directive) => {
    try {
      runner.run(directive.words);
    } catch (error) {
      const output = cluster.takeLines().slice(-10).join('\n  ');
      const reason = error instanceof Error ? error.message : String(error);
      throw new ScenarioError(`line ${directive.line}: ${directive.text}: ${reason}\n  ${output}`);
    }
    return cluster.takeLines();
  });
}
