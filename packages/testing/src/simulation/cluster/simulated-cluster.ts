/** A simulated cluster: nodes, links and clients with a common event queue. */

import {
  ByteReader,
  ByteWriter,
  createMembership,
  type EngineEvent,
  type EngineMessage,
  type EngineTiming,
  type Membership,
  type NodeId,
  Random,
  type StateMachine,
  votersOf,
} from '@synod/core';
import type { EngineStep } from '@synod/core/recording';
import { beginFrame, endFrame } from '@synod/integrity';
import { LeaseWatch } from '../checks/lease-watch.js';
import { isQuorum } from '../checks/membership-ledger.js';
import { SafetyLedger } from '../checks/safety-ledger.js';
import { engineFailure } from '../checks/violation.js';
import { Coverage } from '../coverage.js';
import { EventQueue } from '../event-queue.js';
import { allNodeIds, type Conditions, nodeIds, type Script, type Target } from '../scripts/script.js';
import type { ClientOperation, Subject } from '../subject.js';
import { SimulatedClient } from './clients.js';
import { Links } from './links.js';
import type { StopReason } from './modelled-store.js';
import type { ProcessPause } from './node-clock.js';
import type { SimulatedDisk, StoredSnapshot } from './simulated-disk.js';
import { SimulatedNode } from './simulated-node.js';

/**
 * Called with every input just before the engine processes it: the time, the node, the number of times that the node
 * was started, and the input.
 */
export type InputListener<Message extends EngineMessage> = (
  atUs: number,
  node: NodeId,
  starts: number,
  input: EngineStep<Message>,
) => void;

/** A simulated cluster. */
export class SimulatedCluster<
  Message extends EngineMessage,
  Machine extends StateMachine<Output>,
  Input,
  Output,
> {
  readonly queue = new EventQueue();
  readonly coverage = new Coverage();
  readonly ledger: SafetyLedger;
  readonly history: ClientOperation<Input, Output>[] = [];
  readonly links: Links;
  readonly nodes: readonly SimulatedNode<Message, Machine, Input, Output>[];
  readonly clients: readonly SimulatedClient<Message, Machine, Input, Output>[];
  readonly script: Script;
  /** Current delays and client load, before any fault is applied. */
  readonly conditions: { -readonly [Name in keyof Conditions]: Conditions[Name] };
  /** Whether clients may send new requests. */
  isOpen = true;
  /** Called with every engine event. */
  onEvent: ((node: NodeId, isLeader: boolean, event: EngineEvent) => void) | undefined;
  /** Timing set by an operator. */
  timing: EngineTiming | undefined;
  /** Returns the memberships that operators have requested and that are not answered yet. */
  requestedMemberships: () => readonly Membership[] = () => [];
  readonly #founding: Membership;
  readonly #subject: Subject<Message, Machine, Input, Output>;
  readonly #random: Random;
  readonly #onInput: InputListener<Message> | undefined;
  readonly #positions = new Map<NodeId, number>();
  readonly #writer = new ByteWriter();
  /** Planned downtime of each node at its next stop. */
  readonly #downUs = new Map<NodeId, number>();
  #clientNumbers = 0;
  readonly #leases: LeaseWatch;

  constructor(
    script: Script,
    subject: Subject<Message, Machine, Input, Output>,
    onInput: InputListener<Message> | undefined,
  ) {
    this.script = script;
    this.#subject = subject;
    this.#onInput = onInput;
    this.#founding = createMembership(nodeIds(script.nodes));
    this.#leases = new LeaseWatch(() => this.nodes, this.coverage, subject.engine.electsByLog !== true);
    this.ledger = new SafetyLedger(
      subject.engine.electsByLog ?? false,
      this.#founding,
      this.coverage,
      subject.engine.voteBallot,
      subject.engine.decides,
    );
    this.#random = new Random(script.seed).fork('world');
    const { queue, coverage, ledger } = this;
    this.conditions = { ...script.conditions };
    const { conditions } = this;
    const ids = allNodeIds(script);
    for (const [position, id] of ids.entries()) this.#positions.set(id, position);
    const random = this.#random.fork('network');
    this.links = new Links({ queue, conditions, coverage, random, nodes: ids.length }, (from, to, payload) =>
      this.#deliver(from, to, payload),
    );
    this.nodes = ids.map((id) => this.#makeNode(id));
    for (const { id, disk } of this.nodes) ledger.addDisk(id, disk);
    const nodes = this.nodes;
    const { history } = this;
    this.clients = Array.from({ length: conditions.clients }, (_, position) => {
      const environment = {
        queue,
        conditions,
        coverage,
        ledger,
        subject,
        nodes,
        history,
        newNumber: () => ++this.#clientNumbers,
        maySend: () => this.isOpen && history.length < script.requestsMax,
      };
      return new SimulatedClient(environment, this.#random.fork(`client ${position}`));
    });
  }

  /**
   * Makes network and disks fast enough for elections: a message and a sync take at most a tenth of a tick on average.
   * Raft guarantees progress only if a broadcast is much faster than an election timeout (§5.6), but the random delays
   * of a script may be longer.
   */
  limitLatencies(): void {
    const { conditions } = this;
    const fast = conditions.tickUs / 10;
    conditions.delayLeastUs = Math.min(conditions.delayLeastUs, fast);
    conditions.delayMeanUs = Math.min(conditions.delayMeanUs, fast);
    conditions.syncUs = Math.min(conditions.syncUs, fast);
  }

  /** Starts all nodes, their clocks and the clients. */
  start(): void {
    for (const node of this.nodes) {
      node.start();
      this.#planTick(node, this.#random.fork(`clock ${node.id}`).integer(0, this.script.conditions.tickUs));
    }
    for (const client of this.clients) client.think();
  }

  /** Returns the target node of a fault; `undefined` when there is no leader. */
  nodeAt(target: Target): SimulatedNode<Message, Machine, Input, Output> | undefined {
    if (target !== 'leader') return this.nodes.find((node) => node.id === target);
    let leader: SimulatedNode<Message, Machine, Input, Output> | undefined;
    for (const node of this.nodes) {
      if (node.isLeader && node.state === 'up' && node.term >= (leader?.term ?? 0)) leader = node;
    }
    return leader;
  }

  /** Whether these nodes contain a quorum of every membership that may still decide. */
  hasQuorum(survives: (node: SimulatedNode<Message, Machine, Input, Output>) => boolean): boolean {
    const survivors = new Set(this.nodes.filter(survives).map(({ id }) => id));
    return this.#activeMemberships().every((membership) => isQuorum(membership, (id) => survivors.has(id)));
  }

  /** Whether a node is a voter of any membership that may still decide. */
  mayVote(id: NodeId): boolean {
    return this.#activeMemberships().some(
      (membership) => membership.outgoingVoters.includes(id) || votersOf(membership).includes(id),
    );
  }

  /** Returns the position of a node, as used by `links`. */
  position(id: NodeId): number {
    return this.#positions.get(id) ?? 0;
  }

  /** Sets how long a node stays down after its next stop. */
  planDowntime(id: NodeId, downUs: number): void {
    this.#downUs.set(id, downUs);
  }

  /**
   * Returns the memberships whose quorums may still commit entries. They may be in a log, only in an engine's memory,
   * or only requested so far.
   */
  #activeMemberships(): readonly Membership[] {
    const running = this.nodes
      .map((node) => node.status()?.membership)
      .filter((known) => known !== undefined);
    return [...this.ledger.activeMemberships(), ...running, ...this.requestedMemberships()];
  }

  #makeNode(id: NodeId): SimulatedNode<Message, Machine, Input, Output> {
    const { queue, coverage, ledger } = this;
    const { conditions } = this;
    const { seed } = this.script;
    const membership = this.#founding;
    const settings = this.#random.fork('engine settings');
    const onInput = this.#onInput;
    const leases = this.#leases;
    const environment = {
      queue,
      conditions,
      coverage,
      ledger,
      leases,
      timing: () => this.timing,
      send: (message: Message) => this.#send(message),
      onEvent: (node: NodeId, isLeader: boolean, event: EngineEvent) => {
        if (event.type === 'roleChanged' && event.to === 'leader') leases.elected(node, event.term);
        this.onEvent?.(node, isLeader, event);
        // Deferred to a separate event, because the node is still executing its effects.
        if (event.type === 'snapshotWanted') queue.after(1, () => this.nodeAt(node)?.snapshots.take());
      },
      transferSnapshot: (from: NodeId, to: NodeId, snapshot: StoredSnapshot, message: Message) =>
        this.#transferSnapshot(from, to, snapshot, message),
      onInput:
        onInput === undefined
          ? undefined
          : (node: NodeId, starts: number, input: EngineStep<Message>) =>
              onInput(queue.nowUs, node, starts, input),
      createEngine: (node: NodeId, starts: number, disk: SimulatedDisk) =>
        this.#subject.engine.create(
          { id: node, group: 0, membership, recovered: disk.recover(), seed: `${seed}/${node}/${starts}` },
          settings.clone(),
          { clockDriftMax: conditions.clockDriftMax },
        ),
    };
    return new SimulatedNode(
      id,
      this.#subject,
      environment,
      this.#random.fork(`node ${id}`),
      (node, reason) => this.#stopped(node, reason),
    );
  }

  /** Restarts a stopped node after its downtime, as a process supervisor does. */
  #stopped(id: NodeId, reason: StopReason): void {
    this.coverage.reach(`node ${reason}`);
    const node = this.nodeAt(id);
    const downUs = this.#downUs.get(id) ?? 1_000_000;
    this.#downUs.delete(id);
    this.queue.after(downUs, () => {
      if (node?.state === 'down') node.start();
    });
  }

  #planTick(node: SimulatedNode<Message, Machine, Input, Output>, delayUs: number): void {
    this.queue.after(delayUs, () => {
      node.tick();
      this.#planTick(node, this.script.conditions.tickUs / node.tickRate);
    });
  }

  #send(message: Message): void {
    const writer = this.#writer;
    writer.clear();
    const start = beginFrame(writer);
    this.#subject.engine.codec.encode(message, writer);
    endFrame(writer, start);
    const to = this.#positions.get(message.to);
    // Operators can name a node that does not exist.
    if (to === undefined) return this.coverage.reach('message to an unknown node');
    const from = this.position(message.from);
    if (this.links.send(from, to, writer.view()) || !this.script.conditions.tellsUnreachable) return;
    this.#reportUnreachable(from, message.to);
  }

  /**
   * Reports a cut link to the sender's engine, in a separate event because the engine is still returning its effects.
   */
  #reportUnreachable(from: number, peer: NodeId): void {
    const sender = this.nodes[from];
    this.queue.after(0, () => {
      if (sender?.isResponsive === true) sender.step({ type: 'peerUnreachable', peer });
    });
  }

  #deliver(from: number, to: number, payload: Uint8Array): void {
    const receiver = this.nodes[to];
    const sender = this.nodes[from];
    if (receiver === undefined || sender === undefined || receiver.state !== 'up') return;
    if (sender.state === 'lost') return this.coverage.reach('message from a refused node');
    if (!receiver.isResponsive) return this.#delay(receiver.pause, from, to, payload);
    receiver.step({ type: 'receive', message: this.#decode(sender.id, receiver.id, payload) });
  }

  #delay(pause: ProcessPause, from: number, to: number, payload: Uint8Array): void {
    pause.delay(() => this.#deliver(from, to, payload));
  }

  #decode(from: NodeId, to: NodeId, payload: Uint8Array): Message {
    try {
      const reader = new ByteReader(payload);
      const message = this.#subject.engine.codec.decode(reader, from, to);
      reader.end();
      return message;
    } catch (error) {
      throw engineFailure(to, error);
    }
  }

  /** Transfers a snapshot, which takes time and can fail. The sender is told whether the transfer succeeded. */
  #transferSnapshot(fromId: NodeId, toId: NodeId, snapshot: StoredSnapshot, message: Message): void {
    const from = this.position(fromId);
    const to = this.position(toId);
    const sender = this.nodes[from];
    const receiver = this.nodes[to];
    if (sender === undefined || receiver === undefined) return;
    const { starts } = sender;
    const report = (delivered: boolean) => {
      this.coverage.reach(delivered ? 'snapshot delivered' : 'snapshot not delivered');
      this.queue.after(this.links.delayUs(to, from), () => {
        if (sender.starts === starts && sender.state === 'up')
          sender.step({ type: 'snapshotSent', peer: toId, delivered });
      });
    };
    const travelUs = this.links.delayUs(from, to) * 3 + snapshot.bytes.length;
    this.queue.after(travelUs, () => {
      const passes = sender.state !== 'lost' && !this.links.isCut(from, to) && !this.links.isCut(to, from);
      if (passes && receiver.isResponsive) receiver.snapshots.receive(snapshot, message, report);
      else report(false);
    });
  }
}
