/** The growth of the package `synod`, on one node that keeps its log in memory. */
import { machine } from 'synod';
import { openCluster } from 'synod/testing';
import { type GrowthCase, numbered } from './measure-growth.js';

const dayMs = 86_400_000;
/** Calls share a log entry, because the fixed cost of an entry would hide the growth of a call. */
const inFlight = 20;

const users = machine({
  initial: { users: new Map<number, number>(), queue: [] as number[] },
  timers: { expire: (_, _id: number) => {} },
  commands: {
    fill(state, count: number) {
      for (let id = 0; id < count; id++) state.users.set(id, 0);
      for (let id = 0; id < count; id++) state.queue.push(id);
    },
    set(state, { ids, value }: { ids: number[]; value: number }) {
      for (const id of ids) state.users.set(id, value);
    },
    rotate: ({ queue }) => void queue.push(queue.shift() ?? 0),
    start(_, ids: number[], { after }) {
      for (const id of ids) after(dayMs, 'expire', id);
    },
  },
});

async function openNode(size: number) {
  // A snapshot costs as much as the state is large, so they are left out.
  const cluster = await openCluster(users, { size: 1, snapshotEntries: 1_000_000, electionTimeoutMs: 2000 });
  const node = cluster.node('n1');
  await node.commands.fill(size);
  return { node, close: () => cluster.close() };
}

type UserNode = Awaited<ReturnType<typeof openNode>>['node'];

/** Starts a watch on each of the first `count` users, and resolves when all wait for a change. */
async function watchUsers(node: UserNode, count: number): Promise<void> {
  const start = (id: number) =>
    new Promise<void>((resolve, reject) => {
      const follow = async () => {
        for await (const _ of node.watch((state) => state.users.get(id), { staleMs: Infinity })) resolve();
      };
      follow().catch(reject);
    });
  await Promise.all(numbered(count, start));
}

/** A case that prepares a node with `size` users, and then repeats the function that `prepare` returns. */
function onNode(
  item: string,
  grows: string,
  prepare: (node: UserNode, size: number) => Run | Promise<Run>,
): GrowthCase {
  return {
    item,
    grows,
    size: 1000,
    async open(size) {
      const { node, close } = await openNode(size);
      const call = await prepare(node, size);
      const run = (turn: number) => Promise.all(numbered(inFlight, (at) => call(turn * inFlight + at)));
      return { run, items: inFlight, close };
    },
  };
}

type Run = (turn: number) => Promise<unknown>;

/** The cases. */
export const machineCases: readonly GrowthCase[] = [
  onNode('set a key', 'keys', (node, size) => (value) => node.commands.set({ ids: [value % size], value })),
  onNode('read a key', 'keys', (node, size) => (turn) => node.read((state) => state.users.get(turn % size))),
  onNode('shift and push', 'elements', (node) => () => node.commands.rotate()),
  onNode('restart a timer', 'timers', async (node, size) => {
    await node.commands.start(numbered(size, Number));
    return (turn) => node.commands.start([turn % 2]);
  }),
  onNode('set 100 unwatched keys', 'watches', async (node, size) => {
    await watchUsers(node, size);
    return (value) => node.commands.set({ ids: numbered(100, (id) => size + id), value });
  }),
  onNode('set a watched key', 'watches', async (node, size) => {
    await watchUsers(node, size);
    return (value) => node.commands.set({ ids: [0], value });
  }),
  {
    item: 'command',
    grows: 'calls in flight',
    size: 500,
    async open(size) {
      const { node, close } = await openNode(1);
      const run = () => Promise.all(numbered(size, (value) => node.commands.set({ ids: [0], value })));
      return { run, items: size, close };
    },
  },
];
