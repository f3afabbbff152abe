/**
 * The simulation of whole applications, for `synod/testing` and `npm run sim`. Not a public interface: it can change in
 * any release.
 *
 * @packageDocumentation
 */

export { startOfRunMs } from './clocks.js';
export type { Application } from './deployment.js';
export type { Process } from './host.js';
export { freshMs, type Outcome } from './progress.js';
export * from './run-applications.js';
export {
  type ApplicationScript,
  applicationFaultKinds,
  drawApplicationScript,
  parseApplicationScript,
  progressMsOf,
} from './script.js';
export type { Version } from './store-history.js';
