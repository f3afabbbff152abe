/** Runs three engines in one thread and records their messages in a table. */
import type { ConsensusEngine, EngineMessage, EngineStart, MessageCodec, NodeId } from '@synod/core';
import { SteppedCluster } from '@synod/testing';

/** An engine, with a function that describes its messages. */
export interface TracedEngine<Message extends EngineMessage> {
  /** Creates an engine. */
  readonly create: (start: EngineStart & { readonly priority?: number }) => ConsensusEngine<Message>;
  readonly codec: MessageCodec<Message>;
  readonly words: (message: Message) => string;
}

interface Line {
  readonly from: NodeId[];
  readonly to: NodeId[];
  readonly words: string;
}

/** A cluster whose messages are recorded. */
export class TracedCluster<Message extends EngineMessage> {
  readonly cluster: SteppedCluster<Message>;
  readonly #words: (message: Message) => string;
  readonly #rows: string[] = [];
  readonly #applied = new Map<NodeId, number>();
  #ticks = 0;
  #trips = 0;

  /** Starts a cluster in which n1 leads and all nodes know it. */
  constructor({ create, codec, words }: TracedEngine<Message>) {
    this.#words = words;
    // The election timeout of n3 is shorter than that of n2.
    const priority = (id: NodeId) => (id === 'n2' ? 8 : 10);
    this.cluster = new SteppedCluster({
      create: (start) => create({ priority: priority(start.id), ...start }),
      codec,
    });
    this.cluster.elect('n1');
    this.cluster.tick(6);
  }

  /** Starts to record applied commands. */
  begin(): void {
    for (const [id, node] of this.cluster.nodes) this.#applied.set(id, node.commands.length);
  }

  /** Adds a remark to the table. */
  note(words: string): void {
    this.#rows.push(`| ${this.#when()} | | | *${words}* |`);
  }

  /** Delivers all messages in flight, and those that result from them, one round at a time. */
  settle(): void {
    const { cluster } = this;
    while (cluster.network.length > 0) {
      this.#trips++;
      const messages = cluster.network;
      cluster.network = [];
      this.#writeDown(messages.filter((message) => cluster.canDeliver(message)));
      for (const message of messages) cluster.deliver(message);
      this.#writeApplied();
    }
  }

  /** Ticks all nodes until a condition holds. */
  tickUntil(reached: () => boolean): void {
    for (let ticks = 0; !reached(); ticks++) {
      if (ticks === 100) throw new Error('the condition that ends the table was not reached in 100 ticks');
      this.#ticks++;
      this.#trips = 0;
      for (const id of this.cluster.nodes.keys()) this.cluster.step(id, { type: 'tick' });
      this.settle();
    }
  }

  /** Whether nodes have applied a command. */
  hasApplied(command: string, ...ids: NodeId[]): boolean {
    return ids.every((id) => this.cluster.node(id).commands.includes(command));
  }

  /** Returns the table. */
  table(): string {
    return [
      '| tick | trip | from | to | message |',
      '| --- | --- | --- | --- | --- |',
      ...this.#rows,
      '',
    ].join('\n');
  }

  /** Adds the messages of one round. Equal messages from or to the same node share a line. */
  #writeDown(messages: readonly Message[]): void {
    const lines: Line[] = [];
    for (const message of messages) {
      const words = this.#words(message);
      const { from, to } = message;
      const alike = lines.find(
        (line) =>
          line.words === words &&
          ((line.from.length === 1 && line.from[0] === from) || (line.to.length === 1 && line.to[0] === to)),
      );
      if (alike === undefined) lines.push({ from: [from], to: [to], words });
      else if (alike.from[0] === from && alike.from.length === 1) alike.to.push(to);
      else alike.from.push(from);
    }
    for (const { from, to, words } of lines)
      this.#rows.push(`| ${this.#when()} | ${from.join(', ')} | ${to.join(', ')} | ${words} |`);
  }

  #writeApplied(): void {
    for (const [id, { commands }] of this.cluster.nodes) {
      const added = commands.slice(this.#applied.get(id) ?? 0);
      this.#applied.set(id, commands.length);
      if (added.length > 0) this.note(`${id} applies ${added.join(', ')}`);
    }
  }

  #when(): string {
    return `${this.#ticks} | ${this.#trips}`;
  }
}
