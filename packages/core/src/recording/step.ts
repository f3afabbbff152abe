/** One step of an engine and its JSON format in a recording. Messages and commands are hexadecimal strings. */
import { ByteReader, ByteWriter } from '../bytes.js';
import type { EngineInput, EngineMessage, EngineTiming, MembershipChange, MessageCodec } from '../engine.js';
import { DecodeError, unreachable } from '../errors.js';
import type { NodeId } from '../ids.js';
import { hexOf, type JsonFields } from './json-fields.js';

/**
 * A step of an engine: an input, or a call that takes its effects. The latter is recorded too, because it influences
 * batching.
 */
export type EngineStep<Message extends EngineMessage> =
  | EngineInput<Message>
  | { readonly type: 'takeEffects' };

/** Time, node and process that a line of a recording belongs to. */
export interface RecordedPlace {
  /** Time in microseconds by the recorder's clock. */
  readonly atUs: number;
  /** The engine's node. */
  readonly node: NodeId;
  /** Number of the process start, from 1. */
  readonly run: number;
}

type StepType = EngineStep<EngineMessage>['type'];

/** All step types. The compiler reports an error when one is missing. */
const stepTypes: Readonly<Record<StepType, true>> = {
  tick: true,
  receive: true,
  propose: true,
  read: true,
  saved: true,
  applied: true,
  snapshotSaved: true,
  snapshotSent: true,
  changeMembership: true,
  transferLeadership: true,
  campaign: true,
  forgetLeader: true,
  requestSnapshot: true,
  peerUnreachable: true,
  retime: true,
  takeEffects: true,
};

/** Converts a step to plain JSON. */
export function stepToJson<Message extends EngineMessage>(
  step: EngineStep<Message>,
  codec: MessageCodec<Message>,
): object {
  if (step.type === 'receive') {
    const writer = new ByteWriter();
    codec.encode(step.message, writer);
    const { from, to } = step.message;
    return { type: 'receive', from, to, bytes: hexOf(writer.take()) };
  }
  if (step.type !== 'propose') return step;
  const commands = step.commands.map(({ proposal, data }) => ({ proposal, data: hexOf(data) }));
  return { type: 'propose', commands };
}

/**
 * Reads a step that {@link stepToJson} wrote. Unknown fields are refused, because ignoring them would replay a
 * different step.
 */
export function stepFromJson<Message extends EngineMessage>(
  fields: JsonFields,
  codec: MessageCodec<Message>,
): EngineStep<Message> {
  const step = readStep(fields, codec);
  fields.end();
  return step;
}

function readStep<Message extends EngineMessage>(
  fields: JsonFields,
  codec: MessageCodec<Message>,
): EngineStep<Message> {
  const type = fields.text('type');
  if (!isStepType(type)) throw new DecodeError(`${JSON.stringify(type)} is not a step type`);
  switch (type) {
    case 'tick':
      return fields.has('missed') ? { type, missed: fields.integer('missed') } : { type };
    case 'campaign':
    case 'forgetLeader':
    case 'requestSnapshot':
    case 'takeEffects':
      return { type };
    case 'receive':
      return { type, message: readMessage(fields, codec) };
    case 'propose':
      return { type, commands: fields.list('commands').map(readCommand) };
    case 'read': {
      const mode = fields.text('mode');
      if (mode !== 'index' && mode !== 'lease' && mode !== 'quorum')
        throw new DecodeError(`${mode} is not a read mode`);
      return { type, context: fields.integer('context'), mode };
    }
    case 'saved': {
      const receipt = fields.object('receipt');
      const last = receipt.has('last') ? receipt.object('last').position() : undefined;
      return { type, receipt: { sequence: receipt.integer('sequence'), last } };
    }
    case 'applied':
      return { type, through: fields.integer('through') };
    case 'snapshotSaved':
      return { type, meta: fields.object('meta').snapshotMeta() };
    case 'snapshotSent':
      return { type, peer: fields.nodeId('peer'), delivered: fields.flag('delivered') };
    case 'changeMembership':
      return { type, change: readChange(fields.object('change')), proposal: fields.integer('proposal') };
    case 'transferLeadership':
      return fields.has('to') ? { type, to: fields.nodeId('to') } : { type };
    case 'peerUnreachable':
      return { type, peer: fields.nodeId('peer') };
    case 'retime':
      return { type, timing: readTiming(fields.object('timing')) };
    default:
      return unreachable(type);
  }
}

function isStepType(type: string): type is StepType {
  return Object.hasOwn(stepTypes, type);
}

function readMessage<Message extends EngineMessage>(
  fields: JsonFields,
  codec: MessageCodec<Message>,
): Message {
  const reader = new ByteReader(fields.bytes('bytes'));
  const message = codec.decode(reader, fields.nodeId('from'), fields.nodeId('to'));
  reader.end();
  return message;
}

function readChange(fields: JsonFields): MembershipChange {
  const target = fields.object('target').membership();
  const change = {
    target,
    ...(fields.has('admitLagging') ? { admitLagging: fields.flag('admitLagging') } : {}),
    ...(fields.has('ifMembershipIndex') ? { ifMembershipIndex: fields.integer('ifMembershipIndex') } : {}),
  };
  fields.end();
  return change;
}

function readTiming(fields: JsonFields): EngineTiming {
  const timing = {
    ...(fields.has('electionTicks') ? { electionTicks: fields.number('electionTicks') } : {}),
    ...(fields.has('heartbeatTicks') ? { heartbeatTicks: fields.number('heartbeatTicks') } : {}),
  };
  fields.end();
  return timing;
}

function readCommand(fields: JsonFields) {
  return { proposal: fields.integer('proposal'), data: fields.bytes('data') };
}
