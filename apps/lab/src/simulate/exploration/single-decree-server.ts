/**
 * The servers in the model of a single-decree Paxos cluster, and their invariants. A server includes the production
 * node, its disk, and its past votes and promises. The result of an input depends only on the server that receives it.
 * Some invariants come from Lamport's Voting specification (tlaplus/Examples, specifications/Paxos/Voting.tla) and
 * apply to all votes that were ever durable. Most other invariants concern a single server.
 */
import type { Membership } from '@synod/core';
import {
  decodeSingleDecreeRecord,
  ordinalOf,
  type SingleDecreeInput,
  type SingleDecreeMessage,
  type SingleDecreeOptions,
  type SingleDecreePaxos,
  type SingleDecreeSave,
} from '@synod/paxos';

/** Creates a node, with or without a planted bug. */
export type MakeNode = (options: SingleDecreeOptions) => SingleDecreePaxos;

/** A past vote. Each client proposes its own index, so `value` is the index of a client. */
export interface PastVote {
  readonly ballot: number;
  readonly value: number;
}

/** An invariant that a single server can violate. */
export type ServerViolation =
  | 'promises never decrease'
  | 'one vote per ballot'
  | 'no vote below a promise'
  | 'no ballot reused'
  | 'ballots belong to their proposers'
  | 'durable before sent';

/** Immutable state of one server. */
export interface SingleDecreeServer {
  readonly node: SingleDecreePaxos;
  /** The durable record. */
  readonly disk: Uint8Array | undefined;
  /** Saves in progress, oldest first. */
  readonly saves: readonly SingleDecreeSave[];
  /** The client that is waiting for this server to answer its put. Cleared by a restart. */
  readonly client: number | undefined;
  /** The chosen value (a client's index), once this server has learned it. */
  readonly learned: number | undefined;
  /** All votes that were ever durable on this server. */
  readonly votes: readonly PastVote[];
  /** Highest ballot that was ever durably promised on this server. */
  readonly promised: number;
  /** All ballots for which this server ever sent a prepare. */
  readonly issued: readonly number[];
  /** The latest ballot for which this server has sent a prepare since it last started. */
  readonly current: number;
  readonly violation: ServerViolation | undefined;
}

/** Settings of the servers. */
export interface ServerSetting {
  readonly create: MakeNode;
  readonly membership: Membership;
  readonly savesAtOnce: boolean;
}

/** Result of an input to a server. */
export interface ServerOutcome {
  readonly server: SingleDecreeServer;
  readonly sent: readonly SingleDecreeMessage[];
}

/** Returns a server that was never started before. */
export function newServer({ create, membership }: ServerSetting, id: string): SingleDecreeServer {
  return {
    node: create({ id, membership, seed: 0 }),
    disk: undefined,
    saves: [],
    client: undefined,
    learned: undefined,
    votes: [],
    promised: 0,
    issued: [],
    current: 0,
    violation: undefined,
  };
}

/** Returns the state of a server after it has processed an input. */
export function stepped(
  setting: ServerSetting,
  server: SingleDecreeServer,
  input: SingleDecreeInput,
  client = server.client,
): ServerOutcome {
  const work = new ServerWork(setting, { ...server, client, node: server.node.clone() });
  work.step(input);
  return work;
}

/** Returns the state of a server after its oldest save became durable. */
export function saved(setting: ServerSetting, server: SingleDecreeServer): ServerOutcome {
  const work = new ServerWork(setting, { ...server, node: server.node.clone() });
  work.finishSave();
  return work;
}

/**
 * Returns the state of a server after a crash and restart. Of the pending saves, only the first `savesKept` survive.
 * Clients with pending requests get no response.
 */
export function restarted(
  setting: ServerSetting,
  server: SingleDecreeServer,
  savesKept: number,
): ServerOutcome {
  const { create, membership } = setting;
  const work = new ServerWork(setting, server);
  for (const save of server.saves.slice(0, savesKept)) work.keep(save.record);
  const dead = work.server;
  const options = { id: server.node.id, membership, seed: 0 };
  const node = create(dead.disk === undefined ? options : { ...options, recovered: dead.disk });
  const { decided } = node.status();
  return {
    server: { ...dead, node, saves: [], client: undefined, learned: decided?.[0], current: 0 },
    sent: [],
  };
}

/**
 * Whether a message can no longer affect a server in any future state. This holds for responses to an earlier ballot.
 * Once the server has durably stored the decision, this also holds for all messages except requests.
 */
export function isSpent({ node, disk }: SingleDecreeServer, message: SingleDecreeMessage): boolean {
  if (message.type === 'prepare' || message.type === 'accept') return false;
  const record = disk === undefined ? undefined : decodeSingleDecreeRecord(disk);
  if (record?.decided !== undefined) return true;
  if (message.type === 'decided') return false;
  const { phase, ballot } = node.status();
  if (message.ballot !== ballot)
    return message.type !== 'refused' || message.promised <= (record?.promised ?? 0);
  return message.type === 'promise' && phase !== 'prepare';
}

type Writable<Value> = { -readonly [Key in keyof Value]: Value[Key] };

/** Executes the effects of one input. */
class ServerWork implements ServerOutcome {
  readonly #setting: ServerSetting;
  readonly server: Writable<SingleDecreeServer>;
  readonly sent: SingleDecreeMessage[] = [];

  constructor(setting: ServerSetting, server: SingleDecreeServer) {
    this.#setting = setting;
    this.server = { ...server };
  }

  step(input: SingleDecreeInput): void {
    const { server } = this;
    server.node.step(input);
    const effects = server.node.takeEffects();
    if (effects === undefined) return;
    const { save, send, outcomes } = effects;
    for (const outcome of outcomes) if (outcome.type === 'decided') server.learned = outcome.value[0];
    this.#send(send);
    if (save !== undefined) server.saves = [...server.saves, save];
    if (save !== undefined && this.#setting.savesAtOnce) this.finishSave();
  }

  finishSave(): void {
    const [first, ...rest] = this.server.saves;
    if (first === undefined) return;
    this.server.saves = rest;
    this.keep(first.record);
    this.step({ type: 'saved', sequence: first.sequence });
  }

  /** Stores a durable record on the disk. */
  keep(record: Uint8Array): void {
    const server = this.server;
    const { promised, vote } = decodeSingleDecreeRecord(record);
    if (promised < server.promised) this.#reportViolation('promises never decrease');
    if (vote !== undefined) {
      const past = { ballot: vote.ballot, value: vote.value[0] ?? 0 };
      const same = server.votes.find(({ ballot }) => ballot === past.ballot);
      if (same !== undefined && same.value !== past.value) this.#reportViolation('one vote per ballot');
      if (same === undefined && past.ballot < server.promised)
        this.#reportViolation('no vote below a promise');
      if (same?.value !== past.value) server.votes = [...server.votes, past];
    }
    server.promised = Math.max(server.promised, promised);
    server.disk = record;
  }

  #send(messages: readonly SingleDecreeMessage[]): void {
    for (const message of messages) {
      this.#checkSent(message);
      this.sent.push(message);
    }
  }

  #checkSent(message: SingleDecreeMessage): void {
    const server = this.server;
    const disk = server.disk === undefined ? undefined : decodeSingleDecreeRecord(server.disk);
    if (message.type === 'prepare') this.#noteIssued(message.ballot);
    if (message.type === 'promise' || message.type === 'accepted' || message.type === 'prepare') {
      if ((disk?.promised ?? 0) < message.ballot) this.#reportViolation('durable before sent');
    }
    if (message.type === 'accepted' && (disk?.vote?.ballot ?? 0) < message.ballot)
      this.#reportViolation('durable before sent');
  }

  #noteIssued(ballot: number): void {
    const server = this.server;
    if (ballot === server.current) return;
    if (server.issued.includes(ballot)) this.#reportViolation('no ballot reused');
    const ordinal = this.#setting.membership.members.find(({ id }) => id === server.node.id)?.ordinal;
    if (ordinalOf(ballot) !== ordinal) this.#reportViolation('ballots belong to their proposers');
    server.issued = [...server.issued, ballot];
    server.current = ballot;
  }

  #reportViolation(rule: ServerViolation): void {
    this.server.violation ??= rule;
  }
}

/** Name of an invariant. */
export type SingleDecreeRule =
  | ServerViolation
  | 'agreement'
  | 'one value per ballot'
  | 'votes are safe'
  | 'learned is chosen'
  | 'chosen value was proposed';

/** Returns the first violated invariant. */
export function violationOf(
  servers: readonly SingleDecreeServer[],
  clients: number,
): SingleDecreeRule | undefined {
  const own = servers.find(({ violation }) => violation !== undefined)?.violation;
  if (own !== undefined) return own;
  const votes = servers.flatMap((server) => server.votes);
  const values = new Map<number, number>();
  const chosen = new Set<number>();
  for (const { ballot, value } of votes) {
    if ((values.get(ballot) ?? value) !== value) return 'one value per ballot';
    values.set(ballot, value);
    if (isMajority(servers, (server) => server.votes.some((vote) => vote.ballot === ballot)))
      chosen.add(value);
  }
  if (!votes.every((vote) => isSafe(servers, vote))) return 'votes are safe';
  if (chosen.size > 1) return 'agreement';
  if (servers.some(({ learned }) => learned !== undefined && !chosen.has(learned)))
    return 'learned is chosen';
  return [...chosen].some((value) => value >= clients) ? 'chosen value was proposed' : undefined;
}

/**
 * The specification's SafeAt: each lower ballot has a quorum in which every server either voted for this value or can
 * no longer vote in that ballot.
 */
function isSafe(servers: readonly SingleDecreeServer[], { ballot, value }: PastVote): boolean {
  const below = servers.flatMap(({ issued }) => issued).filter((issued) => issued < ballot);
  return below.every((earlier) =>
    isMajority(servers, ({ votes, promised }) => {
      const vote = votes.find((past) => past.ballot === earlier);
      return vote === undefined ? promised > earlier : vote.value === value;
    }),
  );
}

/** Whether `has` holds for a majority. Avoids the nodes' own quorum code, so that a bug there cannot hide itself. */
function isMajority(
  servers: readonly SingleDecreeServer[],
  has: (server: SingleDecreeServer) => boolean,
): boolean {
  return 2 * servers.filter(has).length > servers.length;
}
