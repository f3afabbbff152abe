/** The schema at run time: message types and methods, linked from the generated tables. */
import type { MessageName } from './messages.js';
import { RpcError, status } from './rpc.js';
import { schemaFiles } from './schema-files.js';

/** The content of a .proto file. */
export interface SchemaFile {
  readonly name: string;
  readonly package: string;
  readonly imports: readonly string[];
  readonly services: Readonly<Record<string, readonly MethodRow[]>>;
  readonly messages: Readonly<Record<string, readonly FieldRow[]>>;
  /** Maps the full name of each enum to the names of its values, in numeric order. */
  readonly enums: Readonly<Record<string, readonly string[]>>;
}

type MethodRow = readonly [name: string, kind: MethodName['kind'], request: string, response: string];

/** `type` is a scalar type or a full name. `group` is `repeated`, or the name of a oneof. */
type FieldRow = readonly [number: number, name: string, type: string, group?: string];

/** Default values by kind of field. The `big` kinds are 64-bit integers that are represented as bigint. */
const zeros = {
  bytes: Buffer.alloc(0),
  string: '',
  bool: false,
  int32: 0,
  uint32: 0,
  int64: 0,
  uint64: 0,
  bigint64: 0n,
  biguint64: 0n,
  enum: 0,
  message: undefined,
};

/** A field of a message. */
export interface Field {
  readonly number: number;
  /** Name in the .proto file and in JSON. */
  readonly name: string;
  /** Name in TypeScript, which JSON requests may also use. */
  readonly property: string;
  readonly kind: keyof typeof zeros;
  /** The protobuf tag that precedes the field's value on the wire. It combines the field number and the wire type. */
  readonly tag: number;
  readonly isRepeated: boolean;
  readonly oneof: string | undefined;
  /** The default value, used when a non-repeated field is absent. */
  readonly zero: unknown;
  /** Full name of the message or enum, with a leading dot. */
  readonly typeName: string | undefined;
  readonly message: MessageType | undefined;
  /** Names of the values of an enum. */
  readonly labels: readonly string[];
}

/** The definition of a message. */
export interface MessageType {
  readonly name: MessageName;
  /** Name with the package and a leading dot. */
  readonly fullName: string;
  readonly fields: Field[];
  readonly byNumber: (Field | undefined)[];
}

/** Identifies a method. */
export interface MethodName {
  /** Name of the service with its package, such as `etcdserverpb.KV`. */
  readonly service: string;
  /** Name within the service, such as `Range`. */
  readonly method: string;
  /** Whether the method is unary, server-streaming or bidirectional. */
  readonly kind: 'unary' | 'serverStream' | 'bidirectional';
}

/** The definition of a method. */
export interface Method extends MethodName {
  /** Name of the service without its package. */
  readonly group: string;
  readonly request: MessageType;
  readonly response: MessageType;
}

/** A message of any type. */
export type Message = Record<string, unknown>;

/** All files of the schema. */
export const files: readonly SchemaFile[] = schemaFiles;

const types = new Map<string, MessageType>();

/** All methods. */
export const methods: readonly Method[] = files.flatMap((file) =>
  Object.entries(file.services).flatMap(([group, rows]) =>
    rows.map(([method, kind, request, response]) => ({
      service: `${file.package}.${group}`,
      group,
      method,
      kind,
      request: messageType(request),
      response: messageType(response),
    })),
  ),
);

/** Returns a message type by its name without the package. */
export function messageType(name: string): MessageType {
  const known = types.get(name);
  if (known !== undefined) return known;
  const file = files.find(({ messages }) => name in messages);
  if (file === undefined) throw new RangeError(`the schema has no message ${name}`);
  const type: MessageType = {
    name: name as MessageName,
    fullName: `.${file.package}.${name}`,
    fields: [],
    byNumber: [],
  };
  // Register the type before resolving its fields, because types can be recursive: a transaction can contain
  // transactions.
  types.set(name, type);
  for (const field of file.messages[name]?.map(fieldOf) ?? []) {
    type.fields.push(field);
    type.byNumber[field.number] = field;
  }
  return type;
}

function fieldOf([number, name, type, group]: FieldRow): Field {
  const typeName = type.startsWith('.') ? type : undefined;
  const labels = files.find(({ enums }) => type in enums)?.enums[type];
  const kind = typeName === undefined ? (type as Field['kind']) : labels === undefined ? 'message' : 'enum';
  const isDelimited = kind === 'bytes' || kind === 'string' || kind === 'message';
  return {
    number,
    name,
    property: name.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase()),
    kind,
    tag: (number << 3) | (isDelimited ? 2 : 0),
    isRepeated: group === 'repeated',
    oneof: group === 'repeated' ? undefined : group,
    zero: group === undefined ? zeros[kind] : undefined,
    typeName,
    message: kind === 'message' ? messageType(type.slice(type.lastIndexOf('.') + 1)) : undefined,
    labels: labels ?? [],
  };
}

/** Returns whether encoders leave out this value of a field. */
export function isOmitted(field: Field, value: unknown): boolean {
  if (value === undefined || value === field.zero) return true;
  return (field.isRepeated || field.zero === zeros.bytes) && (value as ArrayLike<unknown>).length === 0;
}

/** Sets a field or appends to it. If several members of a oneof are set, the last one wins. */
export function setField(type: MessageType, message: Message, field: Field, value: unknown): void {
  if (field.oneof !== undefined)
    for (const other of type.fields) if (other.oneof === field.oneof) message[other.property] = undefined;
  if (field.isRepeated) (message[field.property] as unknown[]).push(value);
  else message[field.property] = value;
}

/** Returns the nearest safe integer. */
export function saturate(value: number): number {
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, value));
}

const depthMax = 600;
const fieldsPerMessage = 6;
/** Estimated memory of a decoded message with its empty lists, and of a field without its content. */
const heapBytes = { message: 160, field: 64 };

/**
 * Creates the message objects while one input is decoded. It limits their nesting depth and their number, to bound
 * stack use, memory and time.
 */
export class MessageFactory {
  readonly #messagesMax: number;
  #count = 0;
  #fields = 0;

  /** @param messagesMax - The default suffices for the largest transaction that a server accepts. */
  constructor(messagesMax = 40_000) {
    this.#messagesMax = messagesMax;
  }

  /** Estimated memory of the messages so far, without the content of their strings and byte arrays. */
  get bytes(): number {
    return this.#count * heapBytes.message + this.#fields * heapBytes.field;
  }

  /**
   * Returns a message with default values.
   *
   * @throws {@link RpcError} when there are too many messages or they are nested too deeply. The only valid requests
   *   that can reach these limits are transactions.
   */
  create(type: MessageType, depth: number): Message {
    this.#count += 1;
    if (depth > depthMax || this.#count > this.#messagesMax) throw tooManyOperations();
    const message: Message = {};
    for (const field of type.fields) message[field.property] = field.isRepeated ? [] : field.zero;
    return message;
  }

  /**
   * Counts a decoded field or list element, and throws like {@link create} if there are too many. Limiting messages is
   * not enough, because a single message can repeat a field any number of times.
   */
  countField(): void {
    if (++this.#fields > fieldsPerMessage * this.#messagesMax) throw tooManyOperations();
  }
}

/** Returns the error for a request with too many parts. */
export function tooManyOperations(): RpcError {
  return new RpcError(status.invalidArgument, 'etcdserver: too many operations in txn request');
}
