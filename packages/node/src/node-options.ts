/** Options of a node, and their defaults. */
import {
  type ConsensusEngine,
  type EngineKind,
  type EngineMessage,
  type EngineStart,
  InvalidArgumentError,
  type LogIndex,
  type LogPosition,
  type MessageCodec,
  type NodeId,
  type StateMachine,
} from '@synod/core';
import { parseChoice, parseInteger, parseKnown, parseNodeId, parseObject } from '@synod/core/toolkit';
import type { EngineChoice } from './engines.js';
import { type KnownMembers, type NodeUrls, parseAddress } from './members/addresses.js';
import type { PeerCalls } from './peer-calls.js';
import type { Platform, PlatformEvent } from './platform.js';
import type { HostEvent, ReplicaLimits } from './replica/index.js';
import type { WaitingEvent } from './waiting-report.js';

/** Timing of the consensus engine. Use the same values on all nodes. */
export interface NodeTiming {
  /** Length of a tick in milliseconds. */
  readonly tickMs: number;
  /** Minimum election timeout in ticks. Each timeout is drawn at random between this value and twice this value. */
  readonly electionTicks: number;
  /** Time between a leader's heartbeats, in ticks. At most a third of `electionTicks`. */
  readonly heartbeatTicks: number;
}

/** When snapshots are taken and how much of the log is kept. */
export interface SnapshotPolicy {
  /** Number of applied entries between snapshots. */
  readonly snapshotEntries: number;
  /** Number of entries to keep although a snapshot covers them. They serve followers that are slightly behind. */
  readonly retainedEntries: number;
}

/** An event of a node's engine, replica, storage or transport, with its time. */
export interface NodeEvent extends Omit<HostEvent, 'event'> {
  /** What happened. */
  readonly event: HostEvent['event'] | PlatformEvent | WaitingEvent;
}

/** Settings that a simulation varies to reach rare situations. Applications do not need them. */
export interface NodeTuning {
  /** Creates the engine in place of the node, so it must also apply the timing and `retainedEntries`. */
  createEngine(start: EngineStart): ConsensusEngine<EngineMessage>;
  /** Codec of that engine's messages. */
  readonly codec: MessageCodec<EngineMessage>;
  /** Growth of the log between snapshots, in bytes. */
  readonly snapshotEveryBytes: number;
}

/** Options of {@link openNode}. */
export interface NodeOptions<Result> {
  /** Id of this node. A node that replaces a lost one needs a new id. */
  readonly id: NodeId;
  /** The state machine. It must be new and empty: its state is restored from the snapshot and the log. */
  readonly machine: StateMachine<Result>;
  /** Storage, transport and clock. */
  readonly platform: Platform;
  /** Consensus protocol, which cannot be changed later. Default `raft`. */
  readonly engine?: EngineKind | undefined;
  /**
   * The founding members. At later starts of a founder, the list must have the founding or the current members: it
   * cannot change them. Default: this node alone at the first start, unless it has `join`.
   */
  readonly founders?: readonly NodeId[] | undefined;
  /**
   * Address of any member of a running cluster. At its first start, this node is added there as a learner. Later starts
   * use the saved addresses, and ask the member again only if this node's address has changed.
   */
  readonly join?: string | undefined;
  /**
   * Addresses by node, including this node's own. They have precedence over those in the log, so that an operator can
   * move a node.
   */
  readonly addresses?: Readonly<Record<NodeId, NodeUrls>> | undefined;
  /** Addresses for the first start that later member changes may replace, unlike `addresses`. */
  readonly initialMembers?: KnownMembers | undefined;
  /** Whether a node can join through this one only after `members.add` has added it, as in etcd. Default `false`. */
  readonly joinNeedsAdd?: boolean | undefined;
  /** Values that differ from {@link timingDefaults}. */
  readonly timing?: Partial<NodeTiming> | undefined;
  /** Values that differ from {@link snapshotDefaults}. */
  readonly snapshots?: Partial<SnapshotPolicy> | undefined;
  /** Limits of the replica. */
  readonly limits?: ReplicaLimits | undefined;
  /** An engine and snapshot settings, for simulations. */
  readonly tuning?: NodeTuning | undefined;
  /** Commands that are not applied, because the state machine throws on them. See `GroupOptions.skipCommands`. */
  readonly skipCommands?: readonly LogPosition[] | undefined;
  /**
   * Runs on the leader before it proposes a submitted command, for example to add a timestamp. It may refuse the command
   * by throwing a SynodError.
   */
  readonly prepare?: ((command: Uint8Array) => Uint8Array) | undefined;
  /** Wraps the engine to observe it, for recordings and traces. Called once. */
  readonly wrapEngine?:
    | (<Message extends EngineMessage>(
        engine: ConsensusEngine<Message>,
        choice: EngineChoice<Message>,
        start: EngineStart,
        node: { readonly timing: NodeTiming; readonly peers: PeerCalls },
      ) => ConsensusEngine<Message>)
    | undefined;
  /** Receives the outcome of each call of `submit`, for traces. Called in the asynchronous context of that call. */
  readonly onSubmit?: ((outcome: Promise<LogIndex>) => void) | undefined;
  /** Receives all events from the start. It is called in the middle of a step, so it must not call the node. */
  readonly onEvent?: ((event: NodeEvent) => void) | undefined;
}

/**
 * Defaults for a process that runs only the node. When the leader's machine fails, failover takes about a second. On a
 * busy machine with two cores there are no unnecessary elections.
 */
export const timingDefaults: NodeTiming = { tickMs: 50, electionTicks: 10, heartbeatTicks: 2 };

/** Default snapshot policy. */
export const snapshotDefaults: SnapshotPolicy = { snapshotEntries: 10_000, retainedEntries: 5_000 };

/** The options that have defaults. */
export interface NodeSettings {
  readonly engine: EngineKind;
  readonly timing: NodeTiming;
  readonly snapshots: SnapshotPolicy;
}

/** Names of the options. */
export const optionNames: readonly (keyof NodeOptions<unknown>)[] = [
  'id',
  'machine',
  'platform',
  'engine',
  'founders',
  'join',
  'addresses',
  'initialMembers',
  'joinNeedsAdd',
  'timing',
  'snapshots',
  'limits',
  'tuning',
  'skipCommands',
  'prepare',
  'wrapEngine',
  'onSubmit',
  'onEvent',
];

/** Checks the options that the replica does not check itself, and fills in the defaults. */
export function parseNodeOptions<Result>(options: NodeOptions<Result>): NodeSettings {
  const { id, engine = 'raft', join, addresses = {} } = options;
  parseNodeId(id, 'id');
  for (const [node, urls] of Object.entries(parseObject(addresses, 'addresses'))) {
    const { peer } = parseKnown(urls, `addresses.${node}`, ['peer', 'client']);
    if (peer !== undefined) parseAddress(peer, `the address of ${node}`);
  }
  if (join !== undefined) parseAddress(join, 'join');
  const timing = withDefaults(options.timing, timingDefaults, 'timing', 1);
  if (timing.electionTicks < 3 * timing.heartbeatTicks)
    throw new InvalidArgumentError(
      `timing.electionTicks is ${timing.electionTicks}: it must be at least 3 times heartbeatTicks, which is ${timing.heartbeatTicks}`,
    );
  return {
    engine: parseChoice(engine, 'engine', ['raft', 'paxos']),
    timing,
    snapshots: withDefaults(options.snapshots, snapshotDefaults, 'snapshots', 0),
  };
}

function withDefaults<Name extends string>(
  given: Partial<Record<Name, number>> | undefined,
  defaults: Readonly<Record<Name, number>>,
  subject: string,
  least: number,
): Record<Name, number> {
  const names = Object.keys(defaults) as Name[];
  if (given !== undefined) parseKnown(given, subject, names);
  const values: Record<Name, number> = { ...defaults };
  for (const name of names)
    values[name] = parseInteger(given?.[name] ?? defaults[name], `${subject}.${name}`, least);
  return values;
}
