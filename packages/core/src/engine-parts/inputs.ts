/**
 * Checks of an engine's inputs, for callers that do not use TypeScript. They run before the state changes. Without
 * them, a follower that receives its messages as JSON would commit plain objects in place of the leader's bytes.
 */
import {
  isBytes,
  parseArray,
  parseBytes,
  parseChoice,
  parseKnown,
  parseObject,
} from '../checks/arguments.js';
import { describeValue } from '../checks/describe-value.js';
import type { EngineInput, EngineMessage, ReadMode } from '../engine/engine.js';
import { InvalidArgumentError } from '../errors.js';
import { parseInteger, parseNodeId } from '../ids.js';

const readModes: readonly ReadMode[] = ['index', 'lease', 'quorum'];
const inputTypes: readonly EngineInput<EngineMessage>['type'][] = [
  'tick',
  'receive',
  'propose',
  'read',
  'saved',
  'applied',
  'snapshotSaved',
  'snapshotSent',
  'changeMembership',
  'transferLeadership',
  'campaign',
  'forgetLeader',
  'requestSnapshot',
  'peerUnreachable',
  'retime',
];

/**
 * Checks that an input has the fields of its type. The engine checks the content of a message itself.
 *
 * @throws InvalidArgumentError that names the first wrong field.
 */
export function checkInput(input: EngineInput<EngineMessage>): void {
  parseObject(input, 'input');
  if (input.type === 'receive') checkMessage(input.message);
  else if (input.type === 'propose') {
    for (const command of parseArray(input.commands, 'commands'))
      parseBytes(parseObject(command, 'a command').data, 'the data of a command');
  } else if (input.type === 'saved') parseObject(input.receipt, 'receipt');
  else if (input.type === 'applied') parseInteger(input.through, 'through', 0);
  else if (input.type === 'tick') parseInteger(input.missed ?? 0, 'missed', 0);
  else if (input.type === 'snapshotSaved') parseObject(input.meta, 'meta');
  else if (input.type === 'changeMembership')
    parseKnown(input.change, 'change', ['target', 'admitLagging', 'ifMembershipIndex']);
  else if (input.type === 'retime') parseKnown(input.timing, 'timing', ['electionTicks', 'heartbeatTicks']);
  else if (input.type === 'snapshotSent') parseNodeId(input.peer, 'peer');
  else if (input.type === 'read') parseChoice(input.mode, 'mode', readModes);
  else if (input.type === 'transferLeadership') parseKnown(input, 'input', ['type', 'to']);
  else parseChoice(input.type, 'the type of the input', inputTypes);
}

/**
 * Checks that a message was decoded.
 *
 * @throws InvalidArgumentError when it is not an object with a sender, such as a string or bytes.
 */
export function checkMessage(message: EngineMessage): void {
  if (typeof message?.from === 'string') return;
  throw new InvalidArgumentError(
    `message is ${describeValue(message)} without a sender: it must be a message of an engine, as the codec decodes it`,
  );
}

/**
 * Checks that a value in a received message is still a `Uint8Array`.
 *
 * @param codec - Name of the codec that the error recommends.
 * @throws InvalidArgumentError when it is anything else.
 */
export function checkReceivedBytes(value: unknown, codec: string): void {
  if (value instanceof Uint8Array || isBytes(value)) return;
  throw new InvalidArgumentError(
    `a value in the message is ${describeValue(value)}: it must be a Uint8Array. JSON does not preserve bytes, so encode and decode messages with ${codec}`,
  );
}
