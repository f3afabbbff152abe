/**
 * Time limits, delays, work in steps, and loading code on demand. This entry point loads nothing else of the node, so
 * another package can use it to load the rest within a time limit. Not a public interface: it can change in any
 * release.
 */

export { tryDescriptors } from './free-descriptors.js';
export { type LimitedTask, limitTask } from './limit-task.js';
export { loadCode } from './load-code.js';
export { PendingMap } from './pending-map.js';
export { sleep } from './sleep.js';
export { addWork, finishSteps, isStepFull, nextStep } from './steps.js';
export { isShortage, typedSystemError } from './system-errors.js';
