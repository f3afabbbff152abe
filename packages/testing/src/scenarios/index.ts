/**
 * Scenarios are golden-file tests: readable scripts with inputs to a small cluster of consensus engines and, after each
 * input, the resulting messages, saves, logs and decisions. They serve as documentation and are run as tests. Any
 * engine that implements `ConsensusEngine` can be used.
 *
 * @packageDocumentation
 */

export { formatEntries, formatPosition } from './format.js';
export { runScenario } from './run-scenario.js';
export type { GivenState, ScenarioEngine } from './scenario-engine.js';
export { type Directive, parseScenario, type Scenario, ScenarioError, type ScriptLine } from './script.js';
