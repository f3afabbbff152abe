/**
 * For Synod's own tests: the simulated cluster without a script, and the simulation of deploys. Not a public interface:
 * it can change in any release.
 *
 * @packageDocumentation
 */
export { recover } from './cluster-checks.js';
export {
  type DeployFaultKind,
  type DeployRoundKind,
  type DeployScript,
  deployFaultKinds,
  drawDeployScript,
  parseDeployScript,
} from './deploys/deploy-script.js';
export { runDeploys } from './deploys/run-deploys.js';
export { RuntimeCluster } from './runtime-cluster.js';
export type { RuntimeNode } from './runtime-node.js';
export { World } from './world.js';
