/**
 * The simulated cluster without a script, for tests that direct a run themselves. Not a public interface: it can change
 * in any release.
 *
 * @packageDocumentation
 */
export { recover } from './cluster-checks.js';
export { RuntimeCluster } from './runtime-cluster.js';
export type { RuntimeNode } from './runtime-node.js';
export { World } from './world.js';
