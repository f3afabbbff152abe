/**
 * A model checker that visits every reachable state breadth first, so a counterexample has the minimum number of steps.
 * {@link explore} accepts any {@link Model}; {@link clusterModel} turns a consensus engine into one.
 *
 * @packageDocumentation
 */
export {
  type ClusterAction,
  type ClusterBudget,
  type ClusterModel,
  type ClusterState,
  clusterModel,
} from './cluster-model.js';
export {
  type Counterexample,
  type Exploration,
  type ExploreOptions,
  type ExploreProgress,
  explore,
  type Model,
  type Property,
} from './explore.js';
export type { ExploredEngine } from './explored-node.js';
export { StateHash } from './state-hash.js';
