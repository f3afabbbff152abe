/**
 * A cluster of real engines as a model for the explorer. Within a budget, the model covers every ordering of these
 * events: message deliveries, losses and duplications, completed saves, crashes, campaigns, proposals and heartbeats.
 *
 * The result of an input depends only on the node that receives it. Therefore each distinct node state and message is
 * stored once and identified by a number, a cluster state is a short list of numbers, and the result of an input to a
 * node is computed only once.
 */

import { createMembership, type EngineInput, type EngineMessage, InvalidArgumentError } from '@synod/core';
import { invariant, parseKnown, parseObject } from '@synod/core/toolkit';
import { SimulationViolation } from '../simulation/checks/violation.js';
import { ClusterParts, type KnownNode } from './cluster-parts.js';
import { checkCluster } from './cluster-rules.js';
import type { Model, Property } from './explore.js';
import {
  type ExploredEngine,
  type NodeOutcome,
  newNode,
  restarted,
  saved,
  stepped,
} from './explored-node.js';
import { StateHash } from './state-hash.js';

/** Limits of an exploration. Everything that is possible within them is explored. */
export interface ClusterBudget {
  /** Number of nodes, at most 7. Default 3. */
  readonly nodes?: number;
  /** Number of commands that clients propose to leaders. Default 2. */
  readonly commands?: number;
  /** Number of election timeouts that expire, over all nodes. Default 1. */
  readonly campaigns?: number;
  /** Number of crashes with restart, over all nodes. Default 0. */
  readonly crashes?: number;
  /** Number of messages that are delivered twice. Default 0. */
  readonly duplicates?: number;
  /** Number of heartbeat rounds, over all leaders. Default 0. */
  readonly heartbeats?: number;
  /**
   * Number of messages that may be lost while later messages on the same link are delivered. Applies only if `network`
   * is `links`: in an unordered network any message can be delayed forever without using up this budget. Default 0.
   */
  readonly drops?: number;
  /**
   * `unordered`: a message can be delivered at any time after it was sent, or never. `links`: messages from one node
   * to another are delivered in order or lost, and a crash of the receiver loses those in flight. Default `unordered`.
   */
  readonly network?: 'unordered' | 'links';
  /**
   * `atOnce`: writes are durable immediately. `later`: a write takes time, and a crash can happen before it is
   * complete. Default `later`.
   */
  readonly saves?: 'atOnce' | 'later';
}

/** Offsets of the remaining budget counters within a state. The counters follow the node states. */
const budgetOffsets = {
  commands: 0,
  campaigns: 1,
  crashes: 2,
  duplicates: 3,
  heartbeats: 4,
  drops: 5,
} as const;
const budgetLength = 6;

const defaultBudget: Required<ClusterBudget> = {
  nodes: 3,
  commands: 2,
  campaigns: 1,
  crashes: 0,
  duplicates: 0,
  heartbeats: 0,
  drops: 0,
  network: 'unordered',
  saves: 'later',
};

/** State of the cluster: the ids of the node states, the remaining budget, and the ids of the messages in flight. */
export type ClusterState = readonly number[];

/** A transition between states. Nodes and messages are identified by numbers. */
export type ClusterAction =
  | { readonly type: 'deliver' | 'deliverCopy'; readonly message: number }
  | { readonly type: 'save' | 'campaign' | 'propose' | 'heartbeat'; readonly node: number }
  | { readonly type: 'crash'; readonly node: number; readonly savesKept: number };

/** A model of a cluster. */
export interface ClusterModel extends Model<ClusterState, ClusterAction> {
  /** Describes an action. */
  describe(action: ClusterAction): string;
  /** Number of distinct node states and messages so far. */
  readonly parts: { readonly nodes: number; readonly messages: number };
}

/**
 * Creates a model of a cluster for `explore`.
 *
 * The model makes these simplifications:
 * - An engine's effects are collected after every input.
 * - A crashed node restarts immediately, because a stopped node is equivalent to a node without events.
 * - The first write after a start is durable before anything else happens.
 * - Time passes only through elections and heartbeats.
 * - There are no snapshots, reads or membership changes.
 *
 * @throws InvalidArgumentError when the budget is out of range.
 */
export function clusterModel<Message extends EngineMessage>(
  engine: ExploredEngine<Message>,
  budget: ClusterBudget = {},
): ClusterModel {
  const complete = { ...defaultBudget, ...parseKnown(budget, 'budget', Object.keys(defaultBudget)) };
  parseObject(engine, 'engine');
  for (const [name, value] of Object.entries(complete)) {
    const [least, most] = name === 'nodes' ? [1, 7] : [0, 255];
    if (typeof value === 'number' && (!Number.isSafeInteger(value) || value < least || value > most))
      throw new InvalidArgumentError(`${name} is ${value}: it must be an integer from ${least} to ${most}`);
  }
  return new Cluster(engine, complete);
}

/** The result of an input to a node: the new node state and the messages sent, or the violated invariant. */
type KnownOutcome =
  | { readonly node: number; readonly sent: readonly number[] }
  | { readonly violation: SimulationViolation };

class Cluster<Message extends EngineMessage> implements ClusterModel {
  readonly always: readonly Property<ClusterState>[];
  readonly sometimes: readonly Property<ClusterState>[];
  readonly #engine: ExploredEngine<Message>;
  readonly #budget: Required<ClusterBudget>;
  readonly #setting: Parameters<typeof newNode<Message>>[0];
  readonly #ids: readonly string[];
  readonly #parts: ClusterParts<Message>;
  /** Known results by node state, then by input. */
  readonly #outcomes: Map<number, KnownOutcome>[] = [];
  readonly #messagesFrom: number;
  readonly #scratch = new StateHash();
  /** Combinations of node states that are known to violate no invariant. */
  readonly #safe = new Set<number>();

  constructor(engine: ExploredEngine<Message>, budget: Required<ClusterBudget>) {
    this.#engine = engine;
    this.#budget = budget;
    this.#ids = Array.from({ length: budget.nodes }, (_, index) => `n${index + 1}`);
    this.#messagesFrom = budget.nodes + budgetLength;
    const membership = createMembership(this.#ids);
    this.#setting = { engine, membership, savesAtOnce: budget.saves === 'atOnce' };
    this.#parts = new ClusterParts(engine, this.#ids);
    this.always = [{ name: 'safety', holds: (state) => this.#isSafe(state) }];
    this.sometimes = [
      { name: 'a leader', holds: (state) => this.#some(state, ({ termsLed }) => termsLed.length > 0) },
      {
        name: 'every command applied on every node',
        holds: (state) =>
          !this.#some(
            state,
            ({ applied }) => applied.filter(({ kind }) => kind === 'command').length < budget.commands,
          ),
      },
    ];
  }

  get parts(): { readonly nodes: number; readonly messages: number } {
    return { nodes: this.#parts.nodeCount, messages: this.#parts.messageCount };
  }

  initial(): readonly ClusterState[] {
    const nodes = this.#ids.map((id) => {
      const { node, sent } = newNode(this.#setting, id);
      invariant(sent.length === 0, 'a node must not send messages when it starts for the first time');
      return this.#parts.nodeNumber(node);
    });
    const { commands, campaigns, crashes, duplicates, heartbeats, drops } = this.#budget;
    return [[...nodes, commands, campaigns, crashes, duplicates, heartbeats, drops]];
  }

  actions(state: ClusterState): readonly ClusterAction[] {
    const { nodes } = this.#budget;
    const actions = this.#deliveries(state);
    for (let node = 0; node < nodes; node++) {
      const { saves, status } = this.#node(state, node);
      const isLeader = status.role === 'leader';
      if (saves.length > 0) actions.push({ type: 'save', node });
      if (isLeader && (state[nodes + budgetOffsets.commands] ?? 0) > 0)
        actions.push({ type: 'propose', node });
      if (isLeader && (state[nodes + budgetOffsets.heartbeats] ?? 0) > 0)
        actions.push({ type: 'heartbeat', node });
      if (!isLeader && (state[nodes + budgetOffsets.campaigns] ?? 0) > 0)
        actions.push({ type: 'campaign', node });
      if ((state[nodes + budgetOffsets.crashes] ?? 0) === 0) continue;
      for (let savesKept = 0; savesKept <= saves.length; savesKept++) {
        actions.push({ type: 'crash', node, savesKept });
      }
    }
    return actions;
  }

  /**
   * In an unordered network, any message can be delivered. An ordered link delivers its first message, or a later one
   * if the budget allows losing all messages before it.
   */
  #deliveries(state: ClusterState): ClusterAction[] {
    const { nodes, network } = this.#budget;
    const drops = state[nodes + budgetOffsets.drops] ?? 0;
    const duplicates = state[nodes + budgetOffsets.duplicates] ?? 0;
    const actions: ClusterAction[] = [];
    let previous = -1;
    let place = 0;
    for (let at = this.#messagesFrom; at < state.length; at++) {
      const number = state[at] ?? 0;
      const { link } = this.#parts.message(number);
      const group = network === 'links' ? link : number;
      place = group === previous ? place + 1 : 0;
      previous = group;
      if (place > (network === 'links' ? drops : 0)) continue;
      actions.push({ type: 'deliver', message: number });
      if (duplicates > 0) actions.push({ type: 'deliverCopy', message: number });
    }
    return actions;
  }

  next(state: ClusterState, action: ClusterAction): ClusterState | undefined {
    switch (action.type) {
      case 'deliver':
      case 'deliverCopy':
        return this.#delivered(state, action.message, action.type === 'deliverCopy');
      case 'save': {
        const outcome = this.#outcome(state, action.node, 1, (node) => saved(this.#setting, node));
        return this.#after(state, action.node, outcome);
      }
      case 'campaign':
        return this.#stepped(state, action.node, 2, 'campaigns', { type: 'campaign' });
      case 'heartbeat':
        return this.#stepped(state, action.node, 3, 'heartbeats', { type: 'tick' });
      case 'propose': {
        const number = this.#budget.commands - (state[this.#budget.nodes + budgetOffsets.commands] ?? 0) + 1;
        const commands = [{ proposal: number, data: Uint8Array.of(number) }];
        return this.#stepped(state, action.node, 4 + 8 * number, 'commands', { type: 'propose', commands });
      }
      case 'crash': {
        const { node, savesKept } = action;
        const outcome = this.#outcome(state, node, 5 + 8 * savesKept, (known) =>
          restarted(this.#setting, known, savesKept),
        );
        return this.#after(this.#withoutLinksTo(node, state), node, outcome, 'crashes');
      }
    }
  }

  #stepped(
    state: ClusterState,
    place: number,
    key: number,
    spent: keyof typeof budgetOffsets,
    input: EngineInput<Message>,
  ): ClusterState {
    const outcome = this.#outcome(state, place, key, (node) => stepped(this.#setting, node, input));
    return this.#after(state, place, outcome, spent);
  }

  /**
   * Returns the state after a message is delivered. In an unordered network, returns `undefined` if the message has no
   * effect, because delivering it is equivalent to leaving it in flight. On an ordered link even such a message must be
   * removed, because others wait behind it.
   */
  #delivered(state: ClusterState, number: number, isCopy: boolean): ClusterState | undefined {
    const { to, message, link } = this.#parts.message(number);
    const outcome = this.#outcome(state, to, 8 * number, (node) =>
      stepped(this.#setting, node, { type: 'receive', message }),
    );
    const isNothing = outcome.node === state[to] && outcome.sent.length === 0;
    if (isNothing && this.#budget.network === 'unordered') return undefined;
    const at = state.indexOf(number, this.#messagesFrom);
    let first = at;
    if (this.#budget.network === 'links') {
      while (first > this.#messagesFrom && this.#parts.message(state[first - 1] ?? 0).link === link) first--;
    }
    const rest = [...state];
    rest.splice(first, at - first + (isCopy ? 0 : 1));
    this.#spend(rest, 'drops', at - first);
    return this.#after(rest, to, outcome, isCopy ? 'duplicates' : undefined);
  }

  #outcome(
    state: ClusterState,
    place: number,
    key: number,
    work: (node: KnownNode<Message>) => NodeOutcome<Message>,
  ): Exclude<KnownOutcome, { readonly violation: unknown }> {
    const number = state[place] ?? 0;
    let outcomes = this.#outcomes[number];
    if (outcomes === undefined) {
      outcomes = new Map();
      this.#outcomes[number] = outcomes;
    }
    let known = outcomes.get(key);
    if (known === undefined) {
      known = this.#compute(number, work);
      outcomes.set(key, known);
    }
    if ('violation' in known) throw known.violation;
    return known;
  }

  #compute(number: number, work: (node: KnownNode<Message>) => NodeOutcome<Message>): KnownOutcome {
    try {
      const { node, sent } = work(this.#parts.node(number));
      return {
        node: this.#parts.nodeNumber(node),
        sent: sent.map((message) => this.#parts.messageNumber(message)),
      };
    } catch (error) {
      if (error instanceof SimulationViolation) return { violation: error };
      throw error;
    }
  }

  /** Removes the messages to a crashed node: its connections are closed. */
  #withoutLinksTo(node: number, state: ClusterState): ClusterState {
    if (this.#budget.network === 'unordered') return state;
    return state.filter((number, at) => at < this.#messagesFrom || this.#parts.message(number).to !== node);
  }

  /**
   * Returns the cluster state after one node has changed. The messages that the node sent are added to those in flight.
   */
  #after(
    state: ClusterState,
    place: number,
    { node, sent }: { readonly node: number; readonly sent: readonly number[] },
    spent?: keyof typeof budgetOffsets,
  ): ClusterState {
    const next = [...state];
    next[place] = node;
    if (spent !== undefined) this.#spend(next, spent, 1);
    for (const message of sent) {
      let at = next.length;
      next.push(message);
      for (; at > this.#messagesFrom && this.#isBefore(message, next[at - 1] ?? 0); at--) {
        next[at] = next[at - 1] ?? 0;
      }
      next[at] = message;
    }
    return next;
  }

  #isBefore(message: number, other: number): boolean {
    if (this.#budget.network === 'unordered') return message < other;
    return this.#parts.message(message).link < this.#parts.message(other).link;
  }

  #spend(state: number[], what: keyof typeof budgetOffsets, count: number): void {
    const place = this.#budget.nodes + budgetOffsets[what];
    state[place] = (state[place] ?? 0) - count;
  }

  /**
   * Uses the lowest hash over all permutations of the node ids, so that states that differ only in these ids have
   * equal hashes. Only permutations that sort the nodes by an id-independent hash are tried; usually there is just one.
   */
  fold(state: ClusterState, hash: StateHash): void {
    let low = 0;
    let high = 0;
    let isFirst = true;
    for (const [number, permutation] of this.#parts.permutations.entries()) {
      if (!this.#isInOrder(state, permutation)) continue;
      const folded = this.#foldAs(state, number, permutation);
      if (!isFirst && (folded.high > high || (folded.high === high && folded.low >= low))) continue;
      low = folded.low;
      high = folded.high;
      isFirst = false;
    }
    hash.word(low).word(high);
  }

  #isInOrder(state: ClusterState, permutation: readonly number[]): boolean {
    if (this.#parts.permutations.length === 1) return true;
    let before = Number.NEGATIVE_INFINITY;
    for (const place of permutation) {
      const { symmetricHash } = this.#parts.node(state[place] ?? 0);
      if (symmetricHash < before) return false;
      before = symmetricHash;
    }
    return true;
  }

  #foldAs(state: ClusterState, number: number, permutation: readonly number[]): StateHash {
    const { nodes, network } = this.#budget;
    const scratch = this.#scratch.clear();
    for (let place = 0; place < nodes; place++) {
      const { lows, highs } = this.#parts.node(state[permutation[place] ?? 0] ?? 0);
      scratch.word(lows[number] ?? 0).word(highs[number] ?? 0);
    }
    for (let place = nodes; place < this.#messagesFrom; place++) scratch.word(state[place] ?? 0);
    let low = 0;
    let high = 0;
    let link = -1;
    let position = 0;
    for (let at = this.#messagesFrom; at < state.length; at++) {
      const message = this.#parts.message(state[at] ?? 0);
      position = network === 'links' && message.link === link ? position + 1 : 0;
      link = message.link;
      // The order of messages depends on the permutation, so their hashes are added up. Each hash is weighted by the
      // message's position on its link.
      low = (low + Math.imul(message.lows[number] ?? 0, 2 * position + 1)) | 0;
      high = (high + Math.imul(message.highs[number] ?? 0, 2 * position + 1)) | 0;
    }
    return scratch.word(low).word(high).word(state.length).finish();
  }

  describe(action: ClusterAction): string {
    switch (action.type) {
      case 'deliver':
        return this.#parts.message(action.message).text;
      case 'deliverCopy':
        return `${this.#parts.message(action.message).text}, and is delivered again later`;
      case 'save':
        return `${this.#ids[action.node]} completes a save`;
      case 'campaign':
        return `the election timeout of ${this.#ids[action.node]} expires`;
      case 'propose':
        return `${this.#ids[action.node]} proposes a command`;
      case 'heartbeat':
        return `${this.#ids[action.node]} sends heartbeats`;
      case 'crash':
        return `${this.#ids[action.node]} crashes and restarts${action.savesKept > 0 ? `, with ${action.savesKept} of its pending writes on disk` : ''}`;
    }
  }

  #node(state: ClusterState, place: number): KnownNode<Message> {
    return this.#parts.node(state[place] ?? 0);
  }

  #some(state: ClusterState, test: (node: KnownNode<Message>) => boolean): boolean {
    for (let place = 0; place < this.#budget.nodes; place++) if (test(this.#node(state, place))) return true;
    return false;
  }

  #isSafe(state: ClusterState): boolean {
    let key = 0;
    for (let place = 0; place < this.#budget.nodes; place++) key = key * 131_072 + (state[place] ?? 0);
    const isKey = this.#budget.nodes <= 3 && this.#parts.nodeCount < 131_072;
    if (isKey && this.#safe.has(key)) return true;
    const nodes = this.#ids.map((_, place) => this.#node(state, place));
    checkCluster(nodes, this.#engine.electsByLog === true);
    if (isKey && this.#safe.size < 8_000_000) this.#safe.add(key);
    return true;
  }
}
