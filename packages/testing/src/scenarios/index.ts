/**
 * Scenarios are golden-file tests. Each is a readable script that lists inputs to a small cluster of consensus engines.
 * Every input is followed by the resulting messages, saves, logs and decisions. Scenarios serve as documentation and
 * are run as tests. Any engine that implements `ConsensusEngine` can be used.
 *
 * @packageDocumentation
 */

export { formatEntries, formatPosition } from '../format.js';
export { runScenario } from './run-scenario.js';
export type { GivenState, ScenarioEngine } from './scenario-run.js';
export { type Directive, parseScenario, type Scenario, ScenarioError, type ScriptLine } from './script.js';
