/**
 * The file format of recordings: one JSON object per line, written by the simulator and by real nodes. A recording
 * contains all inputs of engines, so they can be replayed without network, disk or clock. For each engine it has the
 * creation options, then each step. Fingerprints in between and at the end show whether a replay reaches the same
 * state.
 */
import type { SnapshotMeta } from '../durable.js';
import type { EngineMessage, EngineStart, MessageCodec } from '../engine.js';
import type { EngineLimits } from '../engine-limits.js';
import { type Entry, type EntryKind, entryKinds } from '../entry.js';
import { DecodeError } from '../errors.js';
import type { Fingerprint } from '../fingerprint.js';
import type { EngineKind, LogPosition } from '../ids.js';
import { hexOf, JsonFields } from './json-fields.js';
import { type EngineStep, type RecordedPlace, stepFromJson, stepToJson } from './step.js';

/**
 * Options of an engine in addition to {@link EngineStart}, such as limits: everything a replay needs to create the same
 * engine. JSON values by name.
 */
export type RecordedOptions = Readonly<Record<string, unknown>>;

/** Creation options of an engine. The entries that it recovered follow, one per line. */
export interface RecordedStart extends Omit<EngineStart, 'id' | 'recovered'> {
  /** Version of the format: 2. */
  readonly format: 2;
  /** The protocol. */
  readonly engine: EngineKind;
  /** The engine's other options. */
  readonly options: RecordedOptions;
  /** Position up to which its log was discarded. */
  readonly discarded: LogPosition;
  /** Its snapshot, if any. */
  readonly snapshot?: SnapshotMeta;
  /** Its hard state, if any. */
  readonly hardState?: Uint8Array;
  /** Number of recovered entries. */
  readonly entries: number;
}

/** Fingerprint of an engine at one step. */
export interface RecordedCheck {
  /** Number of steps since the engine was created. */
  readonly steps: number;
  /** The fingerprint after these steps. */
  readonly fingerprint: Fingerprint;
}

/** End of the recording of one engine. Absent when the process was killed. */
export interface RecordedEnd {
  /** `closed`: by the caller; `full`: the recording reached its maximum size; `failed`: the engine threw. */
  readonly type: 'closed' | 'full' | 'failed';
  /** Reason, for people; for `failed`, the error message. */
  readonly reason: string;
  /** Number of steps since the engine was created. */
  readonly steps: number;
  /** The engine's fingerprint after the last step; absent when the engine threw. */
  readonly fingerprint?: Fingerprint;
}

/** One recorded step. */
export interface RecordedInput<Message extends EngineMessage> extends RecordedPlace {
  /** The step. */
  readonly input: EngineStep<Message>;
}

/** One line of a recording: time, node and process start, and one of five payloads. */
export type RecordedLine<Message extends EngineMessage> =
  | (RecordedPlace & { readonly start: RecordedStart })
  | (RecordedPlace & { readonly recovered: Entry })
  | RecordedInput<Message>
  | (RecordedPlace & { readonly check: RecordedCheck })
  | (RecordedPlace & { readonly end: RecordedEnd });

/**
 * Writes a line of a recording.
 *
 * @param line - The line.
 * @param codec - The engine's codec.
 * @returns JSON without a line break.
 */
export function writeRecordedLine<Message extends EngineMessage>(
  line: RecordedLine<Message>,
  codec: MessageCodec<Message>,
): string {
  const { atUs, node, run } = line;
  if ('input' in line) return JSON.stringify({ atUs, node, run, input: stepToJson(line.input, codec) });
  if ('recovered' in line) {
    const { index, term, kind, data } = line.recovered;
    return JSON.stringify({ atUs, node, run, recovered: { index, term, kind, data: hexOf(data) } });
  }
  if (!('start' in line)) return JSON.stringify(line);
  const { hardState, ...start } = line.start;
  const bytes = hardState === undefined ? {} : { hardState: hexOf(hardState) };
  return JSON.stringify({ atUs, node, run, start: { ...start, ...bytes } });
}

/**
 * Reads a line that {@link writeRecordedLine} wrote.
 *
 * @param text - The line.
 * @param codec - The engine's codec.
 * @throws DecodeError when the text is not a line of a recording.
 */
export function readRecordedLine<Message extends EngineMessage>(
  text: string,
  codec: MessageCodec<Message>,
): RecordedLine<Message> {
  const fields = new JsonFields(parseJson(text), 'a line of a recording');
  const place = { atUs: readMoment(fields), node: fields.nodeId('node'), run: fields.integer('run') };
  if (fields.has('input')) return { ...place, input: stepFromJson(fields.object('input'), codec) };
  if (fields.has('start')) return { ...place, start: readStart(fields.object('start')) };
  if (fields.has('recovered')) return { ...place, recovered: readEntry(fields.object('recovered')) };
  if (fields.has('check')) {
    const check = fields.object('check');
    return { ...place, check: { steps: check.integer('steps'), fingerprint: check.text('fingerprint') } };
  }
  if (fields.has('end')) return { ...place, end: readEnd(fields.object('end')) };
  throw new DecodeError(
    'a line of a recording contains an input, start, recovered entry, check or end in addition to atUs, node and run',
  );
}

/**
 * Writes one step as a line.
 *
 * @param recorded - The step.
 * @param codec - The engine's codec.
 * @returns JSON without a line break.
 */
export function writeRecordedInput<Message extends EngineMessage>(
  recorded: RecordedInput<Message>,
  codec: MessageCodec<Message>,
): string {
  return writeRecordedLine(recorded, codec);
}

/**
 * Reads a line that {@link writeRecordedInput} wrote.
 *
 * @param line - The line.
 * @param codec - The engine's codec.
 * @throws DecodeError when the line is not a recorded step.
 */
export function readRecordedInput<Message extends EngineMessage>(
  line: string,
  codec: MessageCodec<Message>,
): RecordedInput<Message> {
  const read = readRecordedLine(line, codec);
  if ('input' in read) return read;
  throw new DecodeError('this line of the recording is not an input');
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new DecodeError('every line of a recording is a JSON object: this line is not valid JSON');
  }
}

/** Times are not always integers: the simulator uses fractions of a microsecond. */
function readMoment(fields: JsonFields): number {
  const atUs = fields.raw('atUs');
  if (typeof atUs === 'number' && Number.isFinite(atUs) && atUs >= 0) return atUs;
  throw new DecodeError('atUs in a line of a recording must be a number of microseconds');
}

function readStart(fields: JsonFields): RecordedStart {
  if (fields.raw('format') !== 2)
    throw new DecodeError(`the recording has format ${String(fields.raw('format'))}: this version reads 2`);
  const engine = fields.text('engine');
  if (engine !== 'raft' && engine !== 'paxos') throw new DecodeError(`${engine} is not an engine kind`);
  return {
    format: 2,
    engine,
    group: fields.integer('group'),
    membership: fields.object('membership').membership(),
    seed: typeof fields.raw('seed') === 'string' ? fields.text('seed') : fields.integer('seed'),
    ...(fields.has('limits') ? { limits: readLimits(fields.object('limits')) } : {}),
    options: readOptions(fields.object('options')),
    discarded: fields.object('discarded').position(),
    ...(fields.has('snapshot') ? { snapshot: fields.object('snapshot').snapshotMeta() } : {}),
    ...(fields.has('hardState') ? { hardState: fields.bytes('hardState') } : {}),
    entries: fields.integer('entries'),
  };
}

function readLimits(fields: JsonFields): EngineLimits {
  return {
    commandBytesMax: fields.integer('commandBytesMax'),
    messageBytesMax: fields.integer('messageBytesMax'),
    saveBytesMax: fields.integer('saveBytesMax'),
    pendingBytesMax: fields.integer('pendingBytesMax'),
  };
}

function readOptions(fields: JsonFields): RecordedOptions {
  return Object.fromEntries(fields.names().map((name) => [name, fields.raw(name)]));
}

function readEntry(fields: JsonFields): Entry {
  const kind = fields.text('kind');
  if (!isEntryKind(kind)) throw new DecodeError(`${kind} is not an entry kind`);
  return { ...fields.position(), kind, data: fields.bytes('data') };
}

function isEntryKind(kind: string): kind is EntryKind {
  return entryKinds.some((known) => known === kind);
}

function readEnd(fields: JsonFields): RecordedEnd {
  const type = fields.text('type');
  if (type !== 'closed' && type !== 'full' && type !== 'failed')
    throw new DecodeError(`${type} is not a type of recording end`);
  const steps = fields.integer('steps');
  const reason = fields.text('reason');
  return fields.has('fingerprint')
    ? { type, reason, steps, fingerprint: fields.text('fingerprint') }
    : { type, reason, steps };
}
