/**
 * Runs a cluster in simulated time, under a script of timed user actions such as writes and crashes. The result is a
 * sequence of steps, each of which shows what one node did.
 *
 * At most one tick or message delivery happens per millisecond. An action's time therefore places it exactly between
 * two of them, and inserting an action leaves all earlier steps unchanged.
 */
import {
  type ConsensusEngine,
  decodeUtf8,
  type EngineInput,
  type EngineStart,
  type EngineStatus,
  encodeUtf8,
  type NodeId,
  Random,
} from '@synod/core';
import { invariant } from '@synod/core/toolkit';
import { type NodeActivity, SteppedCluster, type SteppedNode } from '@synod/testing';
import { type Message, messageName, protocols, throughCodec } from '../../viewer/protocols.js';
import { StepBuilder } from '../../viewer/step-builder.js';
import { createTrace, type Flight, type Step, type Trace } from '../../viewer/trace.js';
import {
  type Action,
  isCutAfter,
  type LinkAction,
  type NodeAction,
  nodesOf,
  type Script,
  type Setup,
  type TimedAction,
} from './script.js';

/** A script and its result. */
export interface Run {
  readonly script: Script;
  readonly trace: Trace;
  /** The step of each action of the script. */
  readonly actionSteps: readonly Step[];
}

/** A simulated node. Its state machine is one value, which each write replaces. `builder` records the node's steps. */
interface SimulatedNode {
  readonly id: NodeId;
  readonly builder: StepBuilder;
  /** Why the node is stopped; `undefined` while it is running. */
  stopped: 'down' | 'paused' | undefined;
}

const tickMs = 100;
const delayMs = 500;
/** How long a run continues after its last action. */
const tailMs = 6000;

/** Runs a script. */
export function runScript(script: Script): Run {
  const simulation = new Simulation(script);
  for (const action of script.actions) {
    simulation.advanceTo(action.atMs);
    simulation.act(action);
  }
  return simulation.finish();
}

/** Returns the time at which a run with these actions ends. */
export function endMsOf(actions: readonly TimedAction[]): number {
  return (actions.at(-1)?.atMs ?? 0) + tailMs;
}

/** A running cluster. */
export class Simulation {
  nowMs = 0;
  readonly steps: Step[] = [];
  readonly #setup: Setup;
  readonly #cluster: SteppedCluster<Message>;
  readonly #nodes = new Map<NodeId, SimulatedNode>();
  readonly #actions: TimedAction[] = [];
  readonly #actionSteps: Step[] = [];
  readonly #flights = new Set<Flight & { dueUs: number }>();
  /** No message can be delivered before this time. Avoids scanning the messages to paused nodes every millisecond. */
  #idleUntilUs = 0;
  #writes = 0;

  constructor(setup: Setup) {
    this.#setup = setup;
    const ids = nodesOf(setup);
    for (const id of ids) this.#nodes.set(id, { id, builder: new StepBuilder(), stopped: undefined });
    this.#cluster = new SteppedCluster({
      create: (start) => createEngine(setup, start),
      codec: protocols[setup.engine].codec,
      ids,
      seed: setup.seed,
      observe: (node, activity) => this.#observe(node, activity),
    });
    for (const node of this.#nodes.values()) {
      node.builder.note('starts with an empty log');
      this.#finishStep(node);
    }
  }

  /** Returns the current status of a node's engine. */
  status(id: NodeId): EngineStatus {
    return this.#cluster.node(id).engine.status();
  }

  /** The actions so far. */
  get actions(): readonly TimedAction[] {
    return this.#actions;
  }

  /** The running leader with the highest term, if there is one. */
  get leader(): NodeId | undefined {
    return [...this.#nodes.values()]
      .flatMap(({ id, stopped }) => (stopped === undefined ? this.status(id) : []))
      .filter(({ role }) => role === 'leader')
      .sort((left, right) => right.term - left.term)[0]?.id;
  }

  /** Advances the time to `ms`, unless it is later already. */
  advanceTo(ms: number): void {
    while (this.nowMs < ms) this.advance();
  }

  /** Advances the time by one millisecond. */
  advance(): void {
    this.nowMs++;
    const ticking = this.#nodes.get(`n${this.nowMs % tickMs}`);
    if (ticking === undefined) return this.#deliverNext();
    if (ticking.stopped !== undefined) return;
    // With election timeouts disabled, a tick that would start an election is skipped.
    if (this.#setup.hasTimeouts || !campaignsAtNextTick(this.#setup, this.#cluster.node(ticking.id).engine))
      this.#step(ticking, { type: 'tick' });
    this.#finishStep(ticking);
  }

  /**
   * Executes an action now. Always adds one step, even if an edit earlier in the script has made the action impossible.
   */
  act(action: Action): void {
    const node = this.#node(action.node);
    this.#actions.push({ ...action, atMs: this.nowMs });
    if ('peer' in action) this.#actOnLink(action, node);
    else this.#actOnNode(action, node);
    this.#finishStep(node);
    this.#actionSteps.push(...this.steps.slice(-1));
  }

  /** Runs until the effects of the last action are visible, and returns the result. */
  finish(): Run {
    this.advanceTo(endMsOf(this.#actions));
    for (const flight of this.#flights) this.#lose(flight);
    return {
      script: { ...this.#setup, actions: this.#actions },
      trace: createTrace(this.#setup.engine, this.steps),
      actionSteps: this.#actionSteps,
    };
  }

  #deliverNext(): void {
    const nowUs = this.nowMs * 1000;
    if (nowUs < this.#idleUntilUs) return;
    this.#idleUntilUs = Infinity;
    for (const flight of this.#flights) {
      if (flight.dueUs > nowUs) {
        this.#idleUntilUs = Math.min(this.#idleUntilUs, flight.dueUs);
        continue;
      }
      const node = this.#node(flight.message.to);
      if (node.stopped === 'down') this.#lose(flight);
      if (node.stopped !== undefined) continue;
      this.#flights.delete(flight);
      node.builder.received.push(flight);
      this.#step(node, { type: 'receive', message: flight.message });
      return this.#finishStep(node);
    }
  }

  #actOnLink({ type, node, peer, message }: LinkAction, { builder }: SimulatedNode): void {
    const between = (from: NodeId, to: NodeId) =>
      [...this.#flights].filter((flight) => flight.message.from === from && flight.message.to === to);
    if (type === 'heal') return builder.note(`is connected to ${peer} again`, 'note');
    if (type === 'cut') {
      for (const flight of [...between(node, peer), ...between(peer, node)]) this.#lose(flight);
      return builder.note(`loses its link to ${peer}`, 'fault');
    }
    const chosen = between(node, peer).filter((_, index) => index === (message ?? index));
    if (chosen.length === 0) builder.note(`has no such message to ${peer} in flight: "${type}" is skipped`);
    for (const flight of chosen) {
      if (type === 'drop') this.#lose(flight);
      else flight.dueUs += delayMs * 1000;
      const result = type === 'drop' ? 'drops it' : `delays it by ${delayMs} ms`;
      builder.note(`sent “${messageName(flight.message)}” to ${peer}, but the network ${result}`, 'fault');
    }
  }

  #actOnNode({ type }: NodeAction, node: SimulatedNode): void {
    const { builder, stopped } = node;
    if (!isPossible(type, stopped)) return builder.note(`is ${stopped ?? 'running'}: "${type}" is skipped`);
    const request = this.#actions.length;
    switch (type) {
      case 'write': {
        const value = `v${++this.#writes}`;
        builder.note(`is asked to write ${value}`, 'note');
        return this.#step(node, {
          type: 'propose',
          commands: [{ proposal: request, data: encodeUtf8(value) }],
        });
      }
      case 'read':
        builder.note('is asked to read the value', 'note');
        return this.#step(node, { type: 'read', context: request, mode: 'index' });
      case 'campaign':
        builder.note('is asked to start an election', 'election');
        return this.#step(node, { type: 'campaign' });
      case 'crash':
        node.stopped = 'down';
        return builder.note('crashes, and keeps only what is on its disk', 'fault');
      case 'restart':
        builder.note('restarts from its disk', 'note');
        node.stopped = undefined;
        return this.#cluster.restart(node.id);
      case 'pause':
        node.stopped = 'paused';
        return builder.note('is paused: its timers stop, and messages to it wait', 'fault');
      case 'resume':
        node.stopped = undefined;
        return builder.note('resumes', 'note');
    }
  }

  #step({ id, builder }: SimulatedNode, input: EngineInput<Message>): void {
    builder.input(input);
    this.#cluster.step(id, input);
  }

  #observe(node: SteppedNode<Message>, activity: NodeActivity<Message>): void {
    const { builder } = this.#node(node.id);
    if (activity.type === 'effects') builder.effects(activity.effects);
    if (activity.type === 'answered')
      builder.note(`answers a read with ${node.commands.at(-1) ?? 'no value'}`, 'note');
    if (activity.type !== 'applied') return;
    for (const { data, proposal } of activity.entries)
      if (proposal !== undefined)
        builder.note(`confirms the write of ${decodeUtf8(data)} to its client`, 'note');
  }

  #send(message: Message): void {
    const { from, to } = message;
    const latencyMs = new Random(`${this.#setup.seed}/${from}/${to}`).integer(30, 50);
    const flight = { message, sent: undefined, received: undefined, dueUs: (this.nowMs + latencyMs) * 1000 };
    this.#node(from).builder.sent.push(flight);
    if (!isCutAfter(this.#actions, from, to)) this.#flights.add(flight);
  }

  #lose(flight: Flight & { dueUs: number }): void {
    flight.lastSeen = this.steps.at(-1);
    this.#flights.delete(flight);
  }

  #finishStep({ id, builder, stopped }: SimulatedNode): void {
    for (const message of this.#cluster.network.splice(0))
      this.#send(throughCodec(this.#setup.engine, message));
    this.#idleUntilUs = 0;
    const step = builder.finish(this.status(id), { atUs: this.nowMs * 1000, role: stopped });
    if (step !== undefined) this.steps.push(step);
  }

  #node(id: NodeId): SimulatedNode {
    const node = this.#nodes.get(id);
    invariant(node !== undefined, 'actions and messages name nodes of the cluster');
    return node;
  }
}

/** Creates an engine. It has the default options, unless election timeouts are off and the user starts elections. */
function createEngine({ engine, hasTimeouts }: Setup, start: EngineStart): ConsensusEngine<Message> {
  if (hasTimeouts) return protocols[engine].createEngine(start);
  return protocols[engine].createEngine({
    ...start,
    // Let a node that has lost its leader vote for another node. It refuses votes until `electionTicks` ticks have
    // passed without a leader's message. But `advance` stops ticking the node just before its election timeout, which
    // can be as short as `electionTicks`. A priority below the default of 10 lengthens that timeout, so the node gets
    // enough ticks.
    priority: 9,
    // Make Raft send one entry per message. In the lesson on Figure 8 of the Raft paper, a follower must receive an old
    // entry without also receiving the new leader's first entry.
    ...(engine === 'raft' ? { appendBytesMax: 1 } : {}),
  });
}

function campaignsAtNextTick(setup: Setup, engine: ConsensusEngine<Message>): boolean {
  invariant(engine.checkpoint !== undefined, 'both engines have checkpoints');
  const trial = protocols[setup.engine].restore(engine.checkpoint());
  trial.step({ type: 'tick' });
  return (
    trial.takeEffects()?.events.some((event) => event.type === 'campaignStarted' && event.preVote) === true
  );
}

/**
 * Returns whether an action is possible in a node's state. Any state other than `down` and `paused` means that the node
 * is running.
 */
export function isPossible(type: NodeAction['type'], state: string | undefined): boolean {
  if (state === 'down') return type === 'restart';
  if (state === 'paused') return type === 'resume' || type === 'crash';
  return type !== 'restart' && type !== 'resume';
}
