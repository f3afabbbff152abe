/** What the products share beyond the node itself. Not a public interface: it can change in any release. */

export { ownerOnly, processTable, retryWhileInUse } from '@synod/storage-wal';
export { type NodeCaller, withAdvice, withDirectory } from './application/advice.js';
export { applicationOptionNames, prepareApplicationNode } from './application/application-node.js';
export { simulated, simulatedParts } from './application/simulated-parts.js';
export { firstNumberAfter } from './backup/first-number.js';
export { limitCall } from './calls/limit-wait.js';
export { isOverLimit } from './calls/retries.js';
export * from './certificates/certificates-in-use.js';
export { closePlatform } from './contracts/platform.js';
export { applicationKind, describeKind, readMachineKind, storeKind } from './directory/machine-kind.js';
export { checkAbsent, exists, syncDirectory, writeNewFile } from './directory/new-file.js';
export { AnonymousConnections } from './flood-control/anonymous-connections.js';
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
} from './flood-control/paced-input.js';
export { epochsDiffer, recoveriesOf } from './identity/epoch.js';
export { timingOf } from './node-options.js';
export { warn, warnOfLowMemory } from './process/node-warnings.js';
export {
  descriptorLimit,
  heapLimit,
  memoryLimit,
  memoryShare,
  memoryUsage,
} from './process/process-memory.js';
export { formatBytes, formatDuration } from './process/units.js';
export {
  checkEffects,
  kebabCase,
  parseSettings,
  pickSettings,
  type SettingScopes,
  settingTable,
  spellSetting,
} from './settings/settings.js';
export { guarded } from './tasks/listener-warning.js';
