/** The store as the rest of the server uses it: the entry point `@synod/etcd-server/kv`, and the commands of a server. */
export { encodeTagged, nestingDepthMax } from './commands/command-format.js';
export { type Command, decodeCommand } from './commands/command-reader.js';
export {
  type ControlCommand,
  encodeCheckpointLeases,
  encodeRevokeLease,
  encodeSetAlarm,
  encodeSetHistoryLimit,
  encodeSetMetadata,
} from './commands/control-command.js';
export { intervalOf, type KeyInterval } from './key-range.js';
export * from './public.js';
