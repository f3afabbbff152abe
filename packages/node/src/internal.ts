/** What the products share beyond the node itself. Not a public interface: it can change in any release. */

export { ownerOnly, processTable } from '@synod/storage-wal';
export { limitCall } from './calls/limit-wait.js';
export { isOverLimit } from './calls/retries.js';
export { epochsDiffer, recoveriesOf } from './identity/epoch.js';
export { timingOf } from './node-options.js';
export { closePlatform } from './platform.js';
export {
  checkEffects,
  kebabCase,
  parseSettings,
  pickSettings,
  type SettingScopes,
  settingTable,
  spellSetting,
} from './settings/settings.js';
export { type NodeCaller, withAdvice } from './system/advice.js';
export { AnonymousConnections } from './system/anonymous-connections.js';
export { applicationOptionNames, prepareApplicationNode } from './system/application-node.js';
export { firstNumberAfter } from './system/backup/first-number.js';
export * from './system/certificates-in-use.js';
export { guarded } from './system/listener-warning.js';
export { applicationKind, describeKind, readMachineKind, storeKind } from './system/machine-kind.js';
export { checkAbsent, exists, syncDirectory, writeNewFile } from './system/new-file.js';
export { warn, warnOfLowMemory } from './system/node-warnings.js';
export {
  anonymousScheduler,
  anonymousTurn,
  paceInput,
  requestBytesOf,
  runInOrder,
  runWhileOpen,
  schedulerOf,
  spendCredit,
  tcpOf,
} from './system/paced-input.js';
export {
  descriptorLimit,
  freeMemory,
  heapLimit,
  memoryLimit,
  memoryShare,
  memoryUsage,
} from './system/process-memory.js';
export { simulated, simulatedParts } from './system/simulated-parts.js';
export { formatBytes, formatDuration } from './system/units.js';
