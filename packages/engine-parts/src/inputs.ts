/**
 * Checks of an engine's inputs and messages, for callers that do not use TypeScript. They run before the state changes.
 * For example, sending a message as JSON turns each `Uint8Array` into a plain object. Without the checks, a follower
 * would commit these objects as commands. The tables of checks are derived from the types, so a new field does not
 * compile until it has a check.
 */

import {
  checkMembership,
  type EngineInput,
  type EngineMessage,
  type Entry,
  InvalidArgumentError,
  type LogPosition,
  type MembershipChange,
  type ProposedCommand,
  type SaveReceipt,
  type SnapshotMeta,
} from '@synod/core';
import {
  describeValue,
  entryKinds,
  isBytes,
  parseArray,
  parseBytes,
  parseChoice,
  parseInteger,
  parseKnown,
  parseObject,
  parseString,
} from '@synod/core/toolkit';

/** For each type of input, a check of each of its fields. A check throws an `InvalidArgumentError`. */
type FieldChecks<Union extends { readonly type: string }> = {
  readonly [Each in Union as Each['type']]: Record<Exclude<keyof Each, 'type'>, FieldCheck>;
};

type FieldCheck = (value: never, name: string) => unknown;

/** Checks for the fields of inputs and messages. They check types; ranges are up to the protocol. */
export const field = {
  /** An integer. */
  integer(value: unknown, name: string): void {
    if (!Number.isInteger(value)) throw wrongField(value, name, 'an integer');
  },
  /** An integer or `undefined`. */
  optionalInteger(value: unknown, name: string): void {
    if (value !== undefined) field.integer(value, name);
  },
  /** A boolean. */
  boolean(value: unknown, name: string): void {
    if (typeof value !== 'boolean') throw wrongField(value, name, 'true or false');
  },
  /** A boolean or `undefined`. */
  optionalBoolean(value: unknown, name: string): void {
    if (value !== undefined) field.boolean(value, name);
  },
  /** A `Uint8Array`. */
  bytes(value: unknown, name: string): void {
    if (!(value instanceof Uint8Array || isBytes(value)))
      throw wrongField(value, name, 'a Uint8Array, and JSON does not preserve bytes');
  },
  /** An entry of the log. */
  entry(entry: Entry): void {
    field.position(entry, 'an entry');
    if (entry.kind !== 'command') parseChoice(entry.kind, 'the kind of an entry', entryKinds);
    field.bytes(entry.data, 'the data of an entry');
  },
  /** An array of entries. */
  entries(entries: readonly Entry[], name: string): void {
    for (const entry of parseArray(entries, name)) field.entry(entry);
  },
  /** An object with an index and a term. */
  position(position: LogPosition, name: string): void {
    const { index, term } = parseObject(position, name);
    if (Number.isInteger(index) && Number.isInteger(term)) return;
    field.integer(index, `the index of ${name}`);
    field.integer(term, `the term of ${name}`);
  },
  /** The description of a snapshot. */
  snapshot(meta: SnapshotMeta, name: string): void {
    field.position(meta, name);
    checkMembership(meta.membership);
  },
};

const inputFields: FieldChecks<EngineInput<EngineMessage>> = {
  tick: { missed: (missed = 0, name) => parseInteger(missed, name, 0) },
  receive: { message: parseObject },
  propose: { commands: checkCommands },
  read: {
    context: field.integer,
    mode: (mode, name) => parseChoice(mode, name, ['index', 'lease', 'quorum']),
  },
  saved: { receipt: checkReceipt },
  applied: { through: (through, name) => parseInteger(through, name, 0) },
  snapshotSaved: { meta: field.snapshot, retainsNothing: field.optionalBoolean },
  snapshotSent: { peer: parseString, delivered: field.boolean },
  changeMembership: { change: checkChange, proposal: field.integer },
  transferLeadership: { to: (to = '', name) => parseString(to, name) },
  campaign: {},
  forgetLeader: {},
  requestSnapshot: {},
  peerUnreachable: { peer: parseString },
  retime: { timing: (timing, name) => parseKnown(timing, name, ['electionTicks', 'heartbeatTicks']) },
};

const inputLists = new Map(
  Object.entries(inputFields).map(([type, checks]) => [
    type,
    Object.entries<FieldCheck>(checks).map(([name, check]) => ({ name, check })),
  ]),
);

/**
 * Checks that an input has the fields of its type. The content of a message is left to its `MessageFormat`.
 *
 * @throws InvalidArgumentError that names the first wrong field.
 */
export function checkInput(input: EngineInput<EngineMessage>): void {
  parseObject(input, 'input');
  const { type } = input;
  // Fast path: these four inputs occur for every command, so they bypass `inputFields` and the check for unknown names.
  // They have no optional fields, so a misspelled field is still reported, as a missing one.
  if (type === 'receive') return;
  if (type === 'saved') return checkReceipt(input.receipt);
  if (type === 'applied') return void parseInteger(input.through, 'through', 0);
  if (type === 'propose') return checkCommands(input.commands);
  checkFields(inputLists, input);
  for (const name in input)
    if (name !== 'type' && !(name in inputFields[type]))
      parseKnown(input, 'input', ['type', ...Object.keys(inputFields[type])]);
}

/** Runs the field checks that `lists` contains for `value.type`. */
export function checkFields(
  lists: ReadonlyMap<string, readonly { readonly name: string; readonly check: FieldCheck }[]>,
  value: { readonly type: string },
): void {
  const list = lists.get(value.type);
  if (list === undefined) return void parseChoice(value.type, 'type', [...lists.keys()]);
  for (const { name, check } of list) {
    const given = value[name as never];
    // Most fields are integers. Testing them here saves an indirect call.
    if (check !== field.integer || !Number.isInteger(given)) check(given, name);
  }
}

function checkCommands(commands: readonly ProposedCommand[]): void {
  for (const command of parseArray(commands, 'commands')) {
    field.integer(parseObject(command, 'a command').proposal, 'the proposal number of a command');
    if (!(command.data instanceof Uint8Array)) parseBytes(command.data, 'the data of a command');
  }
}

function checkReceipt(receipt: SaveReceipt): void {
  parseInteger(parseObject(receipt, 'receipt').sequence, 'receipt.sequence', 1);
}

/** Checks the shape of a membership change. The engine itself checks each member, and refuses an invalid change. */
function checkChange(change: MembershipChange): void {
  parseKnown(change, 'change', ['target', 'admitLagging', 'ifMembershipIndex']);
  parseArray(parseObject(change.target, 'change.target').members, 'change.target.members');
  field.optionalBoolean(change.admitLagging, 'change.admitLagging');
  field.optionalInteger(change.ifMembershipIndex, 'change.ifMembershipIndex');
}

function wrongField(value: unknown, name: string, allowed: string): InvalidArgumentError {
  return new InvalidArgumentError(`${name} is ${describeValue(value)}: it must be ${allowed}`);
}
