/**
 * The guide "An event stream with consumer offsets" on three real processes, each with a producer and a consumer, while
 * processes are killed and the leadership moves. With `--long`: 100,000 events on each engine.
 */
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import {
  cleanUp,
  reservePorts,
  Subprocess,
  temporaryDirectory,
  waitFor,
} from '@synod/testing/internal/processes';
import { afterEach, expect, it } from 'vitest';

const isLong = process.env.SYNOD_LONG !== undefined;
const [rounds, eventsPerRound] = isLong ? [18, 1900] : [3, 900];
const ids = ['n1', 'n2', 'n3'];
const program = fileURLToPath(new URL('stream-node.mjs', import.meta.url));

/** A node, and what its consumer has seen in all its processes. */
class StreamNode {
  /** Events by position, as "producer data". */
  readonly events: string[] = [];
  /** Events that skipped a position, or that differed when they were repeated after a restart. */
  readonly mistakes: string[] = [];
  readonly #command: readonly string[];
  readonly #replies: string[][] = [];
  #process: Subprocess;

  constructor(options: object) {
    this.#command = [process.execPath, program, JSON.stringify(options)];
    this.#process = this.#start();
  }

  /** Number of events that the consumer has seen. Throws if the process has ended by itself. */
  get count(): number {
    expect(this.#process.isRunning).toBe(true);
    return this.events.length;
  }

  send(line: string | number): void {
    this.#process.child.stdin.write(`${line}\n`);
  }

  async ask(line: 'status' | 'transfer'): Promise<{ readonly leader: string; readonly size: number }> {
    this.send(line);
    await waitFor(`the reply to ${line}`, () => this.#replies.length > 0);
    const [leader = '', size] = this.#replies.shift() ?? [];
    return { leader, size: Number(size) };
  }

  async killAndStart(): Promise<void> {
    this.#process.signal('SIGKILL');
    await this.#process.ended;
    this.#process = this.#start();
  }

  #start(): Subprocess {
    const subprocess = new Subprocess(this.#command, { keepsInputOpen: true, echoesErrors: true });
    let previous: number | undefined;
    createInterface({ input: subprocess.child.stdout }).on('line', (line) => {
      const [first, ...rest] = line.split(' ');
      if (first === 'status') return void this.#replies.push(rest);
      const position = Number(first);
      const event = rest.join(' ');
      const isNext = previous === undefined ? position <= this.events.length : position <= previous + 1;
      this.events[position] ??= event;
      if (!isNext || this.events[position] !== event) this.mistakes.push(line);
      previous = position;
    });
    return subprocess;
  }
}

afterEach(cleanUp);

it('a consumer continues where it stopped, and is told of trimmed events and of a restore', async () => {
  const script = fileURLToPath(new URL('stream-consumer.mjs', import.meta.url));
  await new Subprocess([process.execPath, script], { cwd: await temporaryDirectory('consumer') }).result();
});

it.each(isLong ? ['raft', 'paxos'] : ['raft'])(
  `each event is in the stream once and in its producer's order, through kills and transfers, with %s`,
  { timeout: isLong ? 600_000 : 120_000 },
  async (engine) => {
    const directory = await temporaryDirectory('stream');
    const peers: Record<string, string> = {};
    for (const id of ids) peers[id] = `ws://127.0.0.1:${await reservePorts()}`;
    const nodes = ids.map((id) => new StreamNode({ id, peers, engine, directory: join(directory, id) }));
    const [first] = nodes as [StreamNode];

    for (let round = 0; round < rounds; round++) {
      const leader = ids.indexOf((await first.ask('status')).leader);
      const before = round * eventsPerRound;
      const available = (round + 1) * eventsPerRound;
      for (const node of nodes) node.send(available);
      await waitFor('the first events of the round', () => nodes.some(({ count }) => count > 3 * before));
      if (round % 3 === 0) await first.ask('transfer');
      else await nodes.at((round % 3 === 1 ? leader : leader + 1) % 3)?.killAndStart();
      for (const node of nodes) node.send(available);
      await waitFor('all events of the round', () => nodes.every(({ count }) => count >= 3 * available));
    }

    for (const node of nodes) {
      expect(node.mistakes).toEqual([]);
      expect(node.events).toEqual(first.events);
    }
    for (const id of ids) {
      const all = Array.from({ length: rounds * eventsPerRound }, (_, data) => `${id} ${data}`);
      expect(first.events.filter((event) => event.startsWith(id))).toEqual(all);
    }
    await expect.poll(async () => (await first.ask('status')).size).toBeLessThan(100);
  },
);
