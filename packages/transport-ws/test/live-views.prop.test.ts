/**
 * Live views of a database behind two servers, under late, repeated and lost publishes, slow and failing loads, slow
 * readers, cuts, renewals, reloads and restarts. No view shows a state that never existed, and every view ends current.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { pipeline } from 'node:stream';
import { Random } from '@synod/core';
import * as fc from 'fast-check';
import { afterEach, expect, it, vi } from 'vitest';
import { ExchangeError, failureOf, indefiniteFailure } from '../src/calls/exchange-error.js';
import { follow } from '../src/calls/follow.js';
import { createWebSocketClient } from '../src/client.js';
import {
  type ClientCall,
  createTopics,
  createWebSocketServer,
  type Offline,
  type Topics,
  typedCalls,
  type Update,
  type WebSocketServer,
} from '../src/index.js';

/** The state of a topic is the list of its changes, so its length is its version. */
type Log = Topics<string[], string>;
type Updates = AsyncIterable<Update<string[], string> | Offline>;

/** What connects the views to the two servers. Each new connection goes to the next server. */
interface Network {
  /** Starts a server, instead of the one that had this number. */
  serve(server: number, topics: Log): unknown;
  follow(topic: string, signal: AbortSignal): Updates;
  cut(): void;
  pass(ms: number): Promise<unknown>;
  /** Ends the renewals of credentials, and waits until the assertion holds. */
  settle(assertion: () => void): Promise<unknown>;
}

const topic = fc.constantFrom('a', 'b');
const server = fc.nat(1);
/** The delays of the messages that tell one server of a change. With none, the change is lost. */
const delays = fc.oneof({ weight: 4, arbitrary: fc.constant([0]) }, fc.array(fc.nat(150), { maxLength: 2 }));
const step = fc.oneof(
  {
    weight: 12,
    arbitrary: fc.record({ type: fc.constant('write'), topic, delays: fc.tuple(delays, delays) }),
  },
  { weight: 6, arbitrary: fc.record({ type: fc.constant('wait'), ms: fc.nat(80) }) },
  fc.record({ type: fc.constantFrom('cut', 'restart', 'reload'), server }),
);
const load = fc.record({
  beforeMs: fc.nat(30),
  afterMs: fc.nat(60),
  fails: fc.nat(5).map((roll) => roll === 5),
});
const scenario = fc.record({
  steps: fc.array(step, { minLength: 40, maxLength: 80 }),
  loads: fc.array(load, { minLength: 20, maxLength: 40 }),
  historyBytesMax: fc.constantFrom(4000, 1e6),
});
type Scenario = typeof scenario extends fc.Arbitrary<infer Value> ? Value : never;

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

afterEach(() => void vi.useRealTimers().restoreAllMocks());

it('in virtual time, every view shows only states that have existed, and ends current', async () => {
  vi.useFakeTimers();
  await fc.assert(
    fc.property(scenario, fc.nat(), async (given, seed) => {
      const jitter = new Random(seed);
      vi.spyOn(Math, 'random').mockImplementation(() => jitter.float());
      await run(given, createVirtualNetwork());
      vi.clearAllTimers();
    }),
    { numRuns: 25 },
  );
});

it('over sockets, with renewals, every view does the same', async () => {
  await fc.assert(
    fc.property(scenario, async (given) => {
      await using network = await startSocketNetwork();
      await run(given, network);
    }),
    { numRuns: 1 },
  );
});

async function run({ steps, loads, historyBytesMax }: Scenario, network: Network): Promise<void> {
  const database = new Map<string, string[]>();
  const logOf = (name: string) => database.getOrInsert(name, []);
  const plannedLoads = [...loads];
  const createLog = (): Log =>
    createTopics({
      historyBytesMax,
      checkMs: 200,
      async load(name) {
        const { beforeMs = 0, afterMs = 0, fails = false } = plannedLoads.pop() ?? {};
        await sleep(beforeMs);
        const state = [...logOf(name)];
        await sleep(afterMs);
        if (fails) throw new Error('the database is down');
        return { version: state.length, state };
      },
    });
  const servers: Log[] = [];
  const start = (at: number) => {
    servers[at] = createLog();
    return network.serve(at, servers[at]);
  };
  await Promise.all([start(0), start(1)]);
  using ended = new DisposableStack();
  const { signal } = ended.adopt(new AbortController(), (controller) => controller.abort());
  const views = ['a', 'b'].flatMap((name) =>
    [0, 0, 40].map((readMs) => watch(network.follow(name, signal), logOf(name), readMs)),
  );
  for (const step of steps) {
    if (step.type === 'write') {
      const change = `${step.topic}${logOf(step.topic).length}`;
      const version = logOf(step.topic).push(change);
      for (const [at, delaysMs] of step.delays.entries())
        for (const ms of delaysMs) setTimeout(() => servers[at]?.publish(step.topic, version, change), ms);
    } else if (step.type === 'wait') await network.pass(step.ms);
    else if (step.type === 'cut') network.cut();
    else if (step.type === 'reload') servers[step.server]?.reload();
    else await start(step.server);
  }
  plannedLoads.length = 0;
  await network.settle(() => expect(views.filter((view) => !view.isCurrent() && !view.error)).toEqual([]));
  for (const { error } of views) if (error !== undefined) throw error;
}

/** Applies the updates to a view, and checks each against the log in the database. */
function watch(updates: Updates, log: readonly string[], readMs: number) {
  const view = {
    state: [] as string[],
    last: undefined as string | undefined,
    error: undefined as unknown,
    isCurrent: () => view.last !== undefined && view.last !== 'offline' && view.state.length === log.length,
  };
  const read = async (): Promise<void> => {
    for await (const update of updates) {
      if (view.last === 'offline') expect(['snapshot', 'resumed']).toContain(update.type);
      if (update.type === 'snapshot') {
        expect(update.state.length).toBeGreaterThanOrEqual(view.state.length);
        view.state = update.state;
      } else if (update.type === 'change') view.state.push(update.change);
      expect(view.state).toEqual(log.slice(0, view.state.length));
      view.last = update.type;
      if (readMs > 0) await sleep(readMs);
    }
  };
  read().catch((error: unknown) => (view.error = error));
  return view;
}

/** Connects `follow` straight to the topics. */
function createVirtualNetwork(): Network {
  const servers: Log[] = [];
  let connection = new AbortController();
  let turn = 0;
  const cut = (): void => {
    connection.abort();
    connection = new AbortController();
  };
  async function* open(topic: string, cursor: string, left: AbortSignal) {
    const signal = AbortSignal.any([left, connection.signal]);
    try {
      for await (const update of servers[turn++ % 2]?.subscribe(topic, { cursor, signal }) ?? [])
        yield { ...update };
    } catch (error) {
      throw new ExchangeError('server', 'view', failureOf(error, true), { remote: true });
    }
    throw new ExchangeError('server', 'view', indefiniteFailure('PEER_LOST', 'the connection was cut'));
  }
  const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
  return {
    serve(at, topics) {
      servers[at] = topics;
      cut();
    },
    follow: (topic, signal) =>
      follow(
        {
          running: signal,
          outage: () => undefined,
          id: () => 'ada',
          open: (cursor, left) => open(topic, cursor(), left),
        },
        'view',
      ) as Updates,
    cut,
    pass,
    settle: (assertion) => pass(6000).then(assertion),
  };
}

/** Starts a front that spreads connections over real servers, which admit each client for a moment only. */
async function startSocketNetwork(): Promise<Network & AsyncDisposable> {
  type Methods = { view(topic: string, call: ClientCall): ReturnType<Log['subscribe']> };
  const started = new AsyncDisposableStack();
  const servers: WebSocketServer[] = [];
  const sockets: Socket[] = [];
  let validMs = 1300;
  const front = createServer({ noDelay: true }, (socket) => {
    const port = servers[sockets.push(socket) % 2]?.address?.port;
    if (port === undefined) socket.destroy();
    else pipeline(socket, connect({ host: '127.0.0.1', port, noDelay: true }), socket, () => {});
  });
  await once(started.use(front).listen(0, '127.0.0.1'), 'listening');
  const url = `ws://127.0.0.1:${(front.address() as AddressInfo).port}`;
  return {
    async serve(at, topics) {
      await servers[at]?.close({ drainMs: 0 });
      const server = createWebSocketServer({
        listen: 0,
        authenticate: ({ guestId }) => ({ id: guestId, expiresAt: new Date(Date.now() + validMs) }),
        onEvent() {},
      });
      started.defer(() => server.close({ drainMs: 0 }));
      typedCalls(server, { view: (topic, call) => topics.subscribe(topic, call) } satisfies Methods);
      await server.start();
      servers[at] = server;
    },
    follow(topic, signal) {
      const client = createWebSocketClient({ url, reconnect: { baseMs: 5, delayMsMax: 20 } });
      started.defer(() => client.close({ drainMs: 0 }));
      client.start().catch(() => {});
      return typedCalls<Methods>(client).follow('view', topic, { signal });
    },
    cut() {
      for (const socket of sockets) socket.destroy();
    },
    pass: sleep,
    settle(assertion) {
      validMs = 3_600_000;
      return vi.waitFor(assertion, { timeout: 20_000, interval: 10 });
    },
    [Symbol.asyncDispose]: () => started.disposeAsync(),
  };
}
