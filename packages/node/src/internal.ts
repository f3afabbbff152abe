/** What the products share beyond the node itself. Not a public interface: it can change in any release. */

export { ownerOnly, processTable, retryWhileInUse } from '@synod/storage-wal';
export { firstNumberAfter } from './backup/first-number.js';
export { limitCall } from './calls/limit-wait.js';
export { isOverLimit } from './calls/retries.js';
export * from './certificates/certificates-in-use.js';
export { closePlatform } from './contracts/platform.js';
export { applicationKind, describeKind, readMachineKind, storeKind } from './data-directory/machine-kind.js';
export { checkAbsent, exists, syncDirectory, writeNewFile } from './data-directory/new-file.js';
export { epochsDiffer, recoveriesOf } from './identity/epoch.js';
export { timingOf } from './node-options.js';
export { AnonymousConnections } from './resource-limits/anonymous-connections.js';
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
} from './resource-limits/paced-input.js';
export {
  descriptorLimit,
  heapLimit,
  memoryLimit,
  memoryShare,
  memoryUsage,
} from './resource-limits/process-memory.js';
export {
  checkEffects,
  kebabCase,
  parseSettings,
  pickSettings,
  type SettingScopes,
  settingTable,
  spellSetting,
} from './settings/settings.js';
export { formatBytes, formatDuration } from './settings/units.js';
export { type NodeCaller, withAdvice, withDirectory } from './system/advice.js';
export { applicationOptionNames, prepareApplicationNode } from './system/application-node.js';
export { warn, warnOfLowMemory } from './system/node-warnings.js';
export { simulated, simulatedParts } from './system/simulated-parts.js';
export { guarded } from './tasks/listener-warning.js';
