/**
 * A simulated cluster with random faults: messages are reordered, lost and duplicated, saves are delayed, and nodes
 * crash with any number of completed saves and restart. Everything is derived from one seed.
 */
import {
  ByteReader,
  ByteWriter,
  type EngineMessage,
  type MessageCodec,
  type NodeId,
  Random,
} from '@synod/core';

type NodeInput<Message> =
  | { readonly type: 'receive'; readonly message: Message }
  | { readonly type: 'saved'; readonly sequence: number }
  | { readonly type: 'tick' };

/** Effects of a node. */
export interface NodeEffects<Message, Save> {
  readonly save: Save | undefined;
  readonly send: readonly Message[];
}

/** Interface of a node in a simulated cluster. */
export interface SimulatedNode<Message, Save, Effects extends NodeEffects<Message, Save>> {
  step(input: NodeInput<Message>): void;
  takeEffects(): Effects | undefined;
}

/** Options of a simulated cluster. */
export interface SimulatedClusterOptions<
  Message extends EngineMessage,
  Save extends { readonly sequence: number },
  Effects extends NodeEffects<Message, Save>,
  Node extends SimulatedNode<Message, Save, Effects>,
> {
  readonly ids: readonly NodeId[];
  readonly codec: Pick<MessageCodec<Message>, 'encode' | 'decode'>;
  /** Creates a node from the completed saves on its disk. */
  create(id: NodeId, disk: readonly Save[]): Node;
  /** Called with effects before they are executed; returns the effects to execute. */
  onEffects(id: NodeId, effects: Effects): NodeEffects<Message, Save>;
  /** Called when a node has crashed. */
  onCrash(id: NodeId): void;
}

interface RunningNode<Save, Node> {
  readonly id: NodeId;
  node: Node;
  disk: readonly Save[];
  saves: Save[];
}

/** Probabilities of faults. */
export interface FaultRates {
  readonly loss: number;
  readonly duplicates: number;
  readonly crash: number;
  /** A save fails, and its node carries on without the receipt. */
  readonly failedSave: number;
}

/** Nodes, their disks, and the messages between them. */
export class SimulatedCluster<
  Message extends EngineMessage,
  Save extends { readonly sequence: number },
  Effects extends NodeEffects<Message, Save>,
  Node extends SimulatedNode<Message, Save, Effects>,
> {
  /** Logical time: increases with every event. */
  time = 0;
  readonly random: Random;
  readonly #options: SimulatedClusterOptions<Message, Save, Effects, Node>;
  readonly #running: readonly RunningNode<Save, Node>[];
  #inFlight: Message[] = [];
  #sent = 0;

  constructor(seed: number | string, options: SimulatedClusterOptions<Message, Save, Effects, Node>) {
    this.random = new Random(seed);
    this.#options = options;
    this.#running = options.ids.map((id) => ({ id, node: options.create(id, []), disk: [], saves: [] }));
  }

  /** Number of sent messages. */
  get sent(): number {
    return this.#sent;
  }

  /** Returns the current instance of a node. */
  node(id: NodeId): Node {
    return this.#findRunning(id).node;
  }

  /** Calls a function with a node and executes the resulting effects. */
  run(id: NodeId, work: (node: Node) => void): void {
    this.time++;
    const findRunning = this.#findRunning(id);
    work(findRunning.node);
    this.#execute(findRunning);
  }

  /** Runs one random step, possibly with a fault. */
  runStep({ loss, duplicates, crash, failedSave }: FaultRates): void {
    const findRunning = this.#draw(this.#running);
    if (findRunning !== undefined && this.random.chance(crash)) return this.crash(findRunning.id);
    const kind = this.random.integer(0, 10);
    if (kind === 0 && findRunning !== undefined)
      return this.run(findRunning.id, (node) => node.step({ type: 'tick' }));
    if (kind < 4 && findRunning !== undefined && findRunning.saves.length > 0)
      return this.random.chance(failedSave) ? void findRunning.saves.shift() : this.#finishSave(findRunning);
    const message = this.#draw(this.#inFlight);
    if (message === undefined) return;
    if (!this.random.chance(duplicates)) this.#inFlight = this.#inFlight.filter((other) => other !== message);
    if (!this.random.chance(loss)) this.#deliver(message);
  }

  /** Advances the time without faults: all messages are delivered and all saves completed, in order. */
  runWithoutFaults(ticks: number): void {
    for (let tick = 0; tick < ticks; tick++) {
      this.settle();
      for (const { id } of this.#running) this.run(id, (node) => node.step({ type: 'tick' }));
    }
    this.settle();
  }

  /** Delivers all messages and completes all saves without advancing the time. */
  settle(): void {
    for (;;) {
      const saving = this.#running.find(({ saves }) => saves.length > 0);
      const message = this.#inFlight[0];
      if (saving !== undefined) this.#finishSave(saving);
      else if (message !== undefined) {
        this.#inFlight.shift();
        this.#deliver(message);
      } else return;
    }
  }

  /** Crashes a node with a random number of its pending saves completed, and restarts it. */
  crash(id: NodeId): void {
    this.time++;
    const findRunning = this.#findRunning(id);
    const kept = findRunning.saves.slice(0, this.random.integer(0, findRunning.saves.length + 1));
    findRunning.disk = [...findRunning.disk, ...kept];
    findRunning.saves = [];
    this.#options.onCrash(id);
    findRunning.node = this.#options.create(id, findRunning.disk);
  }

  #deliver(message: Message): void {
    const writer = new ByteWriter();
    this.#options.codec.encode(message, writer);
    const reader = new ByteReader(writer.take());
    const read = this.#options.codec.decode(reader, message.from, message.to);
    reader.end();
    this.run(message.to, (node) => node.step({ type: 'receive', message: read }));
  }

  #finishSave(findRunning: RunningNode<Save, Node>): void {
    const first = findRunning.saves.shift();
    if (first === undefined) return;
    findRunning.disk = [...findRunning.disk, first];
    this.run(findRunning.id, (node) => node.step({ type: 'saved', sequence: first.sequence }));
  }

  #execute(findRunning: RunningNode<Save, Node>): void {
    const effects = findRunning.node.takeEffects();
    if (effects === undefined) return;
    const { save, send } = this.#options.onEffects(findRunning.id, effects);
    this.#send(send);
    if (save !== undefined) findRunning.saves.push(save);
  }

  #send(messages: readonly Message[]): void {
    this.#sent += messages.length;
    this.#inFlight.push(...messages);
  }

  #findRunning(id: NodeId): RunningNode<Save, Node> {
    const findRunning = this.#running.find((other) => other.id === id);
    if (findRunning === undefined) throw new Error(`${id} is not on stage`);
    return findRunning;
  }

  #draw<Item>(items: readonly Item[]): Item | undefined {
    return items.length === 0 ? undefined : items[this.random.integer(0, items.length)];
  }
}
