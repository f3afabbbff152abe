/**
 * Checks of an engine's inputs and messages, for callers that do not use TypeScript. They run before the state changes.
 * Without them, a follower that receives its messages as JSON would commit plain objects in place of the leader's bytes.
 * The tables of checks are derived from the types, so a new field does not compile until it has a check.
 */
import {
  isBytes,
  parseArray,
  parseBytes,
  parseChoice,
  parseInteger,
  parseKnown,
  parseObject,
  parseString,
} from '../checks/arguments.js';
import { describeThrown, describeValue } from '../checks/describe-value.js';
import type { SaveReceipt, SnapshotMeta } from '../contracts/durable.js';
import type { EngineInput, EngineMessage, MembershipChange, ProposedCommand } from '../engine/engine.js';
import { type Entry, entryKinds } from '../engine/entry.js';
import { checkMembership } from '../engine/membership.js';
import { InvalidArgumentError } from '../errors.js';
import type { LogPosition } from '../ids.js';

/** For each type of a union, a check of each of its fields. A check throws an `InvalidArgumentError`. */
export type FieldChecks<Union extends { readonly type: string }, Checked extends string = 'from' | 'to'> = {
  readonly [Type in Union['type']]: {
    readonly [Name in Exclude<keyof Extract<Union, { type: Type }>, 'type' | Checked>]: (
      value: never,
      name: string,
    ) => unknown;
  };
};

type FieldTable = Readonly<Record<string, Readonly<Record<string, (value: never, name: string) => unknown>>>>;

/** Checks for the fields of a {@link FieldChecks} table. They check types; ranges are up to the protocol. */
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

const inputFields: FieldChecks<EngineInput<EngineMessage>, never> = {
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

const checkInputFields = fieldsCheck(inputFields);

/**
 * Checks that an input has the fields of its type. The content of a message is left to {@link messageCheck}.
 *
 * @throws InvalidArgumentError that names the first wrong field.
 */
export function checkInput(input: EngineInput<EngineMessage>): void {
  parseObject(input, 'input');
  const { type } = input;
  // The inputs of every command skip the table. They have no optional field, so a misspelled one is found as missing.
  if (type === 'receive') return;
  if (type === 'saved') return checkReceipt(input.receipt);
  if (type === 'applied') return void parseInteger(input.through, 'through', 0);
  if (type === 'propose') return checkCommands(input.commands);
  checkInputFields(input);
  for (const name in input)
    if (name !== 'type' && !(name in inputFields[type]))
      parseKnown(input, 'input', ['type', ...Object.keys(inputFields[type])]);
}

/**
 * Creates the check that a message has a sender, a receiver and the fields of its type. Whatever a codec decodes passes.
 *
 * @param codec - Name of the codec that the error recommends.
 * @param isFrequent - Recognizes well-formed messages of the types that every command causes. They skip the table,
 * which takes about 80 ns.
 * @returns A function that throws an `InvalidArgumentError` that names the first wrong field.
 */
export function messageCheck<Message extends EngineMessage & { readonly type: string }>(
  codec: string,
  fields: FieldChecks<Message>,
  isFrequent?: (message: Message) => boolean,
): (message: Message) => void {
  const checkFields = fieldsCheck(fields);
  return (message) => {
    try {
      parseString(parseObject(message, 'it').from, 'from');
      parseString(message.to, 'to');
      if (isFrequent?.(message) !== true) checkFields(message);
    } catch (error) {
      throw new InvalidArgumentError(
        `the message is malformed: ${describeThrown(error)}. Encode and decode messages with ${codec}`,
      );
    }
  };
}

function fieldsCheck(table: FieldTable): (value: { readonly type: string }) => void {
  const listOf = (type: string) =>
    Object.entries(table[type] ?? {}).map(([name, check]) => ({ name, check }));
  const lists = new Map(Object.keys(table).map((type) => [type, listOf(type)]));
  return (value) => {
    const list = lists.get(value.type) ?? listOf(parseChoice(value.type, 'type', Object.keys(table)));
    for (const { name, check } of list) {
      const given = value[name as never];
      // Most fields are integers. Testing them here saves an indirect call.
      if (check !== field.integer || !Number.isInteger(given)) check(given, name);
    }
  };
}

function checkCommands(commands: readonly ProposedCommand[]): void {
  for (const command of parseArray(commands, 'commands')) {
    field.integer(parseObject(command, 'a command').proposal, 'the proposal number of a command');
    if (!(command.data instanceof Uint8Array)) parseBytes(command.data, 'the data of a command');
  }
}

function checkReceipt(receipt: SaveReceipt): void {
  parseInteger(parseObject(receipt, 'receipt').sequence, 'receipt.sequence', 1);
  if (receipt.last !== undefined) field.position(receipt.last, 'receipt.last');
}

/** The members of the target are not checked here: the engine answers invalid ones with a refusal. */
function checkChange(change: MembershipChange): void {
  parseKnown(change, 'change', ['target', 'admitLagging', 'ifMembershipIndex']);
  parseArray(parseObject(change.target, 'change.target').members, 'change.target.members');
  field.optionalBoolean(change.admitLagging, 'change.admitLagging');
  field.optionalInteger(change.ifMembershipIndex, 'change.ifMembershipIndex');
}

function wrongField(value: unknown, name: string, allowed: string): InvalidArgumentError {
  return new InvalidArgumentError(`${name} is ${describeValue(value)}: it must be ${allowed}`);
}
