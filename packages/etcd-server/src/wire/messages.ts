/**
 * Types of the services and messages, derived from the tables in schema-files.ts. The .proto files in proto/ show
 * their fields and the values of their enums.
 */
import type { Streaming, Unary } from './rpc.js';
import type { schemaFiles } from './schema-files.js';

/** Handlers for all methods of etcd's API. */
export interface EtcdServices {
  /** @internal */
  readonly Auth: Handlers<'Auth'>;
  /** @internal */
  readonly Cluster: Handlers<'Cluster'>;
  /** @internal */
  readonly Election: Handlers<'Election'>;
  /** @internal */
  readonly KV: Handlers<'KV'>;
  /** @internal */
  readonly Lease: Handlers<'Lease'>;
  /** @internal */
  readonly Lock: Handlers<'Lock'>;
  /** @internal */
  readonly Maintenance: Handlers<'Maintenance'>;
  /** @internal */
  readonly Watch: Handlers<'Watch'>;
}

/** Handlers for gRPC's standard services. */
export interface StandardServices {
  readonly Health: Handlers<'Health'>;
  readonly ServerReflection: Handlers<'ServerReflection'>;
}

/** All messages by name, such as `Messages['RangeRequest']`. Field names are in camel case. */
export type Messages = { [Name in MessageName]: Message<Name> };

type Services = Merged<(typeof schemaFiles)[number]['services']>;
type Fields = Merged<(typeof schemaFiles)[number]['messages']>;
type MessageName = keyof Fields;
type FieldRow = Fields[MessageName][number];

/** Joins the tables of all files into one: converts a union to an intersection. */
type Merged<Table> = (Table extends unknown ? (table: Table) => void : never) extends (all: infer All) => void
  ? All
  : never;

type Handlers<Service extends keyof Services> = {
  readonly [Row in Services[Service][number] as Row[0]]: Row[1] extends 'unary'
    ? Unary<Message<Row[2]>, Message<Row[3]>>
    : Streaming<Message<Row[2]>, Message<Row[3]>>;
};

type Message<Name extends MessageName> = {
  readonly [Row in PresentFields<Name> as CamelCase<Row[1]>]: FieldValue<Row>;
} & {
  readonly [Row in Exclude<Fields[Name][number], PresentFields<Name>> as CamelCase<Row[1]>]?:
    | FieldValue<Row>
    | undefined;
};

/**
 * The fields that always have a value. The server decodes requests, which fills in the defaults of lists and of scalars
 * outside of a oneof. It only encodes the other messages, so all their fields may be omitted.
 */
type PresentFields<Name extends MessageName> =
  Name extends WithNested<Services[keyof Services][number][2]> ? WithDefault<Fields[Name][number]> : never;

type WithDefault<Row extends FieldRow> = Row extends readonly [number, string, string, infer Group]
  ? Group extends 'repeated'
    ? Row
    : never
  : [MessageOf<Row[2]>] extends [never]
    ? Row
    : never;

/** The given messages, and all messages that they contain at any depth. */
type WithNested<Names extends MessageName> = [MessageOf<Fields[Names][number][2]>] extends [Names]
  ? Names
  : WithNested<Names | MessageOf<Fields[Names][number][2]>>;

/** The message that a full type name refers to; `never` for scalars and enums. */
type MessageOf<Type> = Type extends `${string}.${infer Rest}` ? MessageOf<Rest> : Extract<Type, MessageName>;

type FieldValue<Row extends FieldRow> = Row extends readonly [number, string, string, 'repeated']
  ? readonly Value<Row[2]>[]
  : Value<Row[2]>;

type Value<Type> = Type extends keyof Scalars
  ? Scalars[Type]
  : [MessageOf<Type>] extends [never]
    ? number
    : Message<MessageOf<Type>>;

/** The scalars that are not represented as a number. */
interface Scalars {
  bytes: Uint8Array;
  string: string;
  bool: boolean;
  bigint64: bigint;
  biguint64: bigint;
}

type CamelCase<Name extends string> = Name extends `${infer Head}_${infer Tail}`
  ? `${Head}${Capitalize<CamelCase<Tail>>}`
  : Name;
