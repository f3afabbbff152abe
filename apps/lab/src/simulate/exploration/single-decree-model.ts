/**
 * Model of a single-decree Paxos cluster for the explorer, using the production implementation of the nodes. The basic
 * setup follows examples/paxos.rs of the model checker stateright, which has a published state count. Each client
 * sends one put and then one get to the servers. The network reorders messages but does not duplicate them. Options
 * add lost and duplicate messages, crashes, slow saves, and retries with higher ballots.
 */

import { createMembership } from '@synod/core';
import { formatBallot, type SingleDecreeMessage } from '@synod/paxos';
import { nodeIds } from '@synod/testing/simulation';
import { cached } from '../cached.js';
import type { Model, Property } from './search.js';
import {
  isSpent,
  type MakeNode,
  newServer,
  restarted,
  type ServerOutcome,
  type ServerSetting,
  type SingleDecreeRule,
  type SingleDecreeServer,
  saved,
  stepped,
  violationOf,
} from './single-decree-server.js';

/** A message between servers, or between a client and a server. */
type Envelope =
  | { readonly type: 'paxos'; readonly to: number; readonly message: SingleDecreeMessage }
  | { readonly type: 'put' | 'get'; readonly to: number; readonly client: number }
  | { readonly type: 'putDone'; readonly client: number }
  | { readonly type: 'getDone'; readonly client: number; readonly value: number };

/** Describes a message. */
function describeEnvelope(envelope: Envelope): string {
  switch (envelope.type) {
    case 'paxos': {
      const { from, to, type, ...rest } = envelope.message;
      const parts = Object.entries(rest).map(([name, part]) => `${name} ${describePart(part)}`);
      return `${type} from ${from} to ${to} (${parts.join(', ')})`;
    }
    case 'put':
    case 'get':
      return `${envelope.type} of client ${envelope.client} to n${envelope.to + 1}`;
    case 'putDone':
      return `response to the put of client ${envelope.client}`;
    case 'getDone':
      return `response to the get of client ${envelope.client}, value ${envelope.value},`;
  }
}

function describePart(part: unknown): string {
  if (part instanceof Uint8Array) return part.join();
  if (typeof part === 'number') return formatBallot(part);
  if (typeof part !== 'object' || part === null) return 'none';
  return Object.values(part).map(describePart).join(' value ');
}

/** Limits of an exploration. */
export interface SingleDecreeBudget {
  readonly clients: number;
  readonly servers: number;
  /** Maximum number of crashes with restart, over all servers. */
  readonly crashes: number;
  /** Maximum number of duplicate messages. */
  readonly duplicates: number;
  /**
   * Maximum number of messages that are explicitly lost. Independently of this limit, any message can be delayed
   * forever.
   */
  readonly losses: number;
  /**
   * Maximum number of times that a server tries a higher ballot. A server does so to propose its value or, if it has no
   * value, to learn the decision.
   */
  readonly retries: number;
  readonly saves: 'atOnce' | 'later';
  /**
   * Whether states include the past votes and promises that the invariants need. Without them, only the client
   * histories are checked, and the states are comparable with the count that stateright publishes.
   */
  readonly past: boolean;
  /** Whether clients send a get after their put has completed. */
  readonly gets: boolean;
  /**
   * Whether to remove messages that can no longer have an effect. This greatly reduces the number of states without
   * hiding any behaviour. The count that stateright publishes includes such messages.
   */
  readonly prunes: boolean;
}

/**
 * State of the cluster as a flat list of numbers. In order: the id of each server's state, the id of the clients'
 * state, the number of crashes, duplicates, losses and retries still allowed, and the id of each message in flight.
 */
export type SingleDecreeState = readonly number[];

/** A transition between states. */
export type SingleDecreeAction =
  | { readonly type: 'deliver' | 'deliverCopy' | 'lose'; readonly envelope: number }
  | { readonly type: 'save'; readonly server: number }
  | { readonly type: 'retry'; readonly server: number }
  | { readonly type: 'crash'; readonly server: number; readonly savesKept: number };

const spendable = ['crashes', 'duplicates', 'losses', 'retries'] as const;

/** Stores each distinct value once and identifies it by a number. */
class Numbered<Value> {
  readonly #numbers = new Map<string, number>();
  readonly #values: Value[] = [];

  /** Returns the number of a value. Values whose `identity` has the same JSON get the same number. */
  number(value: Value, identity: unknown = value): number {
    return cached(this.#numbers, JSON.stringify(identity), () => this.#values.push(value) - 1);
  }

  value(number: number): Value {
    const value = this.#values[number];
    if (value === undefined) throw new Error(`no value has the number ${number}`);
    return value;
  }

  get size(): number {
    return this.#values.length;
  }
}

/** The result of an input to a server. States and messages are represented by their ids in {@link Numbered}. */
interface KnownOutcome {
  readonly server: number;
  readonly sent: readonly number[];
}

/** A single-decree Paxos cluster as a model for `explore`. */
export class SingleDecreeModel implements Model<SingleDecreeState, SingleDecreeAction> {
  readonly sometimes: readonly Property<SingleDecreeState>[];
  readonly #budget: SingleDecreeBudget;
  readonly #setting: ServerSetting;
  readonly #servers = new Numbered<SingleDecreeServer>();
  readonly #clients = new Numbered<SingleDecreeClients>();
  readonly #envelopes = new Numbered<Envelope>();
  /** Cached outcomes, by server state and then by input. For a delivery, the input is the number of the envelope. */
  readonly #outcomes = new Map<number, Map<string | number, KnownOutcome>>();
  readonly #violations = new Map<string, SingleDecreeRule | undefined>();
  readonly #linearizable = new Map<SingleDecreeClients, boolean>();
  readonly #messagesFrom: number;

  constructor(create: MakeNode, budget: SingleDecreeBudget) {
    this.#budget = budget;
    const membership = createMembership(nodeIds(budget.servers));
    this.#setting = { create, membership, savesAtOnce: budget.saves === 'atOnce' };
    this.#messagesFrom = budget.servers + 1 + spendable.length;
    this.sometimes = [
      {
        name: budget.gets ? 'a client got a value' : 'a put is answered',
        holds: (state) =>
          this.#clientsOf(state).some(({ phase }) => phase === (budget.gets ? 'done' : 'getting')),
      },
    ];
  }

  /** Returns the number of distinct server states and messages so far. */
  get parts(): { readonly nodes: number; readonly messages: number } {
    return { nodes: this.#servers.size, messages: this.#envelopes.size };
  }

  get initial(): SingleDecreeState {
    const { clients, servers } = this.#budget;
    const state = nodeIds(servers).map((id) => this.#serverNumber(newServer(this.#setting, id)));
    state.push(this.#clients.number(newClients(clients)));
    for (const what of spendable) state.push(this.#budget[what]);
    const puts = Array.from({ length: clients }, (_, client) =>
      this.#envelopes.number({ type: 'put', to: client % servers, client }),
    );
    return withMessages(state, this.#messagesFrom, puts);
  }

  actions(state: SingleDecreeState): SingleDecreeAction[] {
    const actions: SingleDecreeAction[] = [];
    let previous = -1;
    for (let at = this.#messagesFrom; at < state.length; at++) {
      const envelope = state[at] ?? 0;
      if (envelope === previous) continue;
      previous = envelope;
      actions.push({ type: 'deliver', envelope });
      if (this.#left(state, 'duplicates') > 0) actions.push({ type: 'deliverCopy', envelope });
      if (this.#left(state, 'losses') > 0) actions.push({ type: 'lose', envelope });
    }
    for (let server = 0; server < this.#budget.servers; server++) {
      const { saves, node } = this.#server(state, server);
      if (saves.length > 0) actions.push({ type: 'save', server });
      if (this.#left(state, 'retries') > 0 && node.status().decided === undefined)
        actions.push({ type: 'retry', server });
      if (this.#left(state, 'crashes') === 0) continue;
      for (let savesKept = 0; savesKept <= saves.length; savesKept++)
        actions.push({ type: 'crash', server, savesKept });
    }
    return actions;
  }

  next(state: SingleDecreeState, action: SingleDecreeAction): SingleDecreeState | undefined {
    const next = this.#after(state, action);
    return next === undefined || !this.#budget.prunes ? next : this.#pruned(next);
  }

  #after(state: SingleDecreeState, action: SingleDecreeAction): SingleDecreeState | undefined {
    switch (action.type) {
      case 'lose':
        return this.#spent(this.#without(state, action.envelope), 'losses');
      case 'deliver':
        return this.#delivered(state, this.#without(state, action.envelope), action.envelope);
      case 'deliverCopy':
        return this.#delivered(state, this.#spent(state, 'duplicates'), action.envelope);
      case 'save':
        return this.#changed(state, action.server, 'save', (server) => saved(this.#setting, server));
      case 'retry':
        return this.#changed(this.#spent(state, 'retries'), action.server, 'retry', (server) =>
          stepped(this.#setting, server, { type: server.node.status().phase === 'idle' ? 'learn' : 'retry' }),
        );
      case 'crash':
        return this.#changed(
          this.#spent(state, 'crashes'),
          action.server,
          `crash ${action.savesKept}`,
          (server) => restarted(this.#setting, server, action.savesKept),
        );
    }
  }

  words(state: SingleDecreeState): SingleDecreeState {
    return state;
  }

  violationOf(state: SingleDecreeState): string | undefined {
    const { servers, clients, past } = this.#budget;
    const numbers = state.slice(0, servers);
    const serversOf = () => numbers.map((number) => this.#servers.value(number));
    const rule = past && cached(this.#violations, numbers.join(' '), () => violationOf(serversOf(), clients));
    if (rule) return rule;
    return cached(this.#linearizable, this.#clientsOf(state), isLinearizable) ? undefined : 'linearizable';
  }

  /** Describes an action. */
  describe(action: SingleDecreeAction): string {
    if ('server' in action) {
      const name = `n${action.server + 1}`;
      if (action.type === 'save') return `the oldest pending write of ${name} becomes durable`;
      if (action.type === 'retry') return `${name} tries a higher ballot`;
      return `${name} crashes and restarts, with ${action.savesKept} of its pending writes on disk`;
    }
    const verb = {
      deliver: 'is delivered',
      deliverCopy: 'is delivered, and will be delivered again',
      lose: 'is lost',
    }[action.type];
    return `${describeEnvelope(this.#envelopes.value(action.envelope))} ${verb}`;
  }

  #delivered(
    before: SingleDecreeState,
    rest: SingleDecreeState,
    number: number,
  ): SingleDecreeState | undefined {
    const envelope = this.#envelopes.value(number);
    switch (envelope.type) {
      case 'putDone': {
        const clients = putAnswered(this.#clientsOf(before), envelope.client);
        if (clients === undefined) return undefined;
        if (!this.#budget.gets) return this.#withClients(rest, clients, []);
        const to = (envelope.client + 1) % this.#budget.servers;
        const get = this.#envelopes.number({ type: 'get', to, client: envelope.client });
        return this.#withClients(rest, clients, [get]);
      }
      case 'getDone': {
        const clients = getAnswered(this.#clientsOf(before), envelope.client, envelope.value);
        return clients === undefined ? undefined : this.#withClients(rest, clients, []);
      }
      case 'get': {
        const value = this.#server(before, envelope.to).learned;
        if (value === undefined) return undefined;
        return withMessages(rest, this.#messagesFrom, [
          this.#envelopes.number({ type: 'getDone', client: envelope.client, value }),
        ]);
      }
      case 'put': {
        const { client } = envelope;
        const input = { type: 'propose', value: Uint8Array.of(client) } as const;
        return this.#changed(rest, envelope.to, number, (server) =>
          stepped(this.#setting, server, input, client),
        );
      }
      case 'paxos': {
        const after = this.#changed(rest, envelope.to, number, (server) =>
          stepped(this.#setting, server, { type: 'receive', message: envelope.message }),
        );
        const isNothing = after[envelope.to] === before[envelope.to] && after.length === rest.length;
        return isNothing ? undefined : after;
      }
    }
  }

  /** Returns the state after one server has changed. */
  #changed(
    state: SingleDecreeState,
    place: number,
    input: string | number,
    work: (server: SingleDecreeServer) => ServerOutcome,
  ): SingleDecreeState {
    const number = state[place] ?? 0;
    const outcomes = cached(this.#outcomes, number, () => new Map<string | number, KnownOutcome>());
    const outcome = cached(outcomes, input, () => this.#known(work(this.#servers.value(number))));
    const next = [...state];
    next[place] = outcome.server;
    return withMessages(next, this.#messagesFrom, outcome.sent);
  }

  /**
   * Replaces the states and messages of an outcome by their ids. Also adds the response `putDone` if the server has
   * learned that the value of its waiting client was chosen.
   */
  #known({ server, sent }: ServerOutcome): KnownOutcome {
    const numbers = sent.map((message) => {
      const to = nodeIds(this.#budget.servers).indexOf(message.to);
      return this.#envelopes.number({ type: 'paxos', to, message });
    });
    const { client, learned } = server;
    if (client === undefined || learned === undefined)
      return { server: this.#serverNumber(server), sent: numbers };
    if (client === learned) numbers.push(this.#envelopes.number({ type: 'putDone', client }));
    return { server: this.#serverNumber({ ...server, client: undefined }), sent: numbers };
  }

  #pruned(state: SingleDecreeState): SingleDecreeState {
    return state.filter((number, place) => {
      if (place < this.#messagesFrom) return true;
      const envelope = this.#envelopes.value(number);
      if (envelope.type !== 'paxos') return true;
      return !isSpent(this.#server(state, envelope.to), envelope.message);
    });
  }

  #withClients(
    state: SingleDecreeState,
    clients: SingleDecreeClients,
    sent: readonly number[],
  ): SingleDecreeState {
    const next = [...state];
    next[this.#budget.servers] = this.#clients.number(clients);
    return withMessages(next, this.#messagesFrom, sent);
  }

  #without(state: SingleDecreeState, envelope: number): SingleDecreeState {
    const rest = state.slice(0, -1);
    for (let at = state.indexOf(envelope, this.#messagesFrom); at < rest.length; at++)
      rest[at] = state[at + 1] ?? 0;
    return rest;
  }

  #left(state: SingleDecreeState, what: (typeof spendable)[number]): number {
    return state[this.#budget.servers + 1 + spendable.indexOf(what)] ?? 0;
  }

  #spent(state: SingleDecreeState, what: (typeof spendable)[number]): SingleDecreeState {
    const place = this.#budget.servers + 1 + spendable.indexOf(what);
    return state.map((word, at) => (at === place ? word - 1 : word));
  }

  #server(state: SingleDecreeState, place: number): SingleDecreeServer {
    return this.#servers.value(state[place] ?? 0);
  }

  #clientsOf(state: SingleDecreeState): SingleDecreeClients {
    return this.#clients.value(state[this.#budget.servers] ?? 0);
  }

  #serverNumber(server: SingleDecreeServer): number {
    const { node, disk, saves, client, learned, votes, promised, issued, current, violation } = server;
    const now = [
      node.id,
      node.fingerprint({ untimed: true }),
      disk?.join(),
      saves.map(saveKey),
      client,
      learned,
    ];
    const past = this.#budget.past ? [votes, promised, issued, current, violation] : [];
    return this.#servers.number(server, [now, past]);
  }
}

/** Identifies a save by its content. Omits the sequence number, which would make equivalent states look different. */
function saveKey({ record }: SingleDecreeServer['saves'][number]): string {
  return record.join();
}

/** Adds messages to a state. The messages in flight are sorted in ascending order. */
function withMessages(state: SingleDecreeState, from: number, sent: readonly number[]): SingleDecreeState {
  if (sent.length === 0) return state;
  const next = [...state];
  for (const message of sent) {
    let at = next.length;
    for (; at > from && (next[at - 1] ?? 0) > message; at--) next[at] = next[at - 1] ?? 0;
    next[at] = message;
  }
  return next;
}

/**
 * State of one client. Each client writes its own value with a `put`, waits for the response, and then sends a `get`. The
 * responses must be linearizable for a register.
 */
export interface SingleDecreeClient {
  readonly phase: 'putting' | 'getting' | 'done';
  /** For each other client: the number of its operations that had completed when this client's get began. */
  readonly before: readonly number[];
  /** Result of the get. Each client puts its own index, so this is the index of the client that wrote the value. */
  readonly got: number | undefined;
}

/** State of all clients. */
export type SingleDecreeClients = readonly SingleDecreeClient[];

/** Returns the initial state, in which all puts are in flight. */
function newClients(count: number): SingleDecreeClients {
  return Array.from({ length: count }, () => ({ phase: 'putting', before: [], got: undefined }));
}

/** Returns the number of completed operations of a client. */
function ended({ phase }: SingleDecreeClient): number {
  return ['putting', 'getting', 'done'].indexOf(phase);
}

/** Completes the put of a client and starts its get. Returns `undefined` for a duplicate response. */
function putAnswered(clients: SingleDecreeClients, index: number): SingleDecreeClients | undefined {
  if (clients[index]?.phase !== 'putting') return undefined;
  const before = clients.map((client, other) => (other === index ? 0 : ended(client)));
  return clients.map((client, other) =>
    other === index ? { phase: 'getting', before, got: undefined } : client,
  );
}

/** Completes the get of a client. */
function getAnswered(
  clients: SingleDecreeClients,
  index: number,
  value: number,
): SingleDecreeClients | undefined {
  const asking = clients[index];
  if (asking?.phase !== 'getting') return undefined;
  return clients.map((client, other) =>
    other === index ? { ...asking, phase: 'done', got: value } : client,
  );
}

/** Whether the history is linearizable. A put without a response may or may not have taken effect. */
function isLinearizable(clients: SingleDecreeClients): boolean {
  const explained = (done: readonly number[], value: number | undefined): boolean => {
    if (clients.every((client, index) => (done[index] ?? 0) >= ended(client))) return true;
    return clients.some((client, index) => {
      const at = done[index] ?? 0;
      if (at > ended(client) || at > 1) return false;
      const next = done.map((count, other) => (other === index ? count + 1 : count));
      if (at === 0) return explained(next, index);
      if (client.before.some((count, other) => (done[other] ?? 0) < count)) return false;
      return (client.got === undefined || client.got === value) && explained(next, value);
    });
  };
  return explained(
    clients.map(() => 0),
    undefined,
  );
}
