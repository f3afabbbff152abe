/**
 * The pages of a simulated application. They call an exposed command through the real queue of `synod/client` and the
 * real service of `synod/server`, on whichever server their link reaches. A page runs in a process, and has its clock.
 */
import { randomUUID } from 'node:crypto';
import { CallRefusedError, SynodError } from '@synod/core';
import type { Stage } from '@synod/simulator/internal/applications';
import { pick } from '@synod/testing/simulation';
import type * as synod from 'synod';
import type * as web from 'synod/internal';
import { PageLink, type Servers, users } from './page-link.js';
import type { Tasks } from './tasks.js';
import { Writes } from './writes.js';

/** The part of the state that the pages change. */
export interface PageState {
  readonly orders: Order[];
}

interface Order {
  readonly write: number;
  readonly user: string;
}

/** What a page sends. */
interface OrderInput {
  readonly write: number;
  /** The length of a text in the result, which may be too long for a session. */
  readonly ballast: number;
}

type PageNode = Pick<synod.Node<PageState, unknown>, 'read'>;

/** What the checks know of a page. */
interface Page {
  readonly user: string;
  /** The last of its writes that was seen in the state. */
  lastWrite: number;
}

export const initialPages: PageState = { orders: [] };

export const pageCommands = {
  order(state: PageState, { write, user, ballast }: Order & OrderInput) {
    // A second run of a refused command would probably succeed.
    if (Math.random() < 0.2) throw new CallRefusedError({ code: 'SOLD_OUT', message: 'sold out' });
    const length = state.orders.push({ write, user });
    return { length, ballast: 'x'.repeat(ballast) };
  },
};

/** The time limit of most calls, in milliseconds. */
const limitMs = 8000;

/** Returns a function that serves and runs pages in each process of a run. */
export function usePages(stage: Stage, library: typeof web): (tasks: Tasks, node: PageNode) => void {
  const orders = new TrueOrders(stage);
  const servers: Servers = new Map();
  return (tasks, node) => {
    const exposable: web.Exposable = Reflect.get(node, '~expose');
    // A session takes 700 to 1400 bytes, and each node has limits of its own.
    const userBytesMax = pick(tasks.random, [2000, 3000, 6000]);
    exposable.clientLimits = { userBytesMax, bytesMax: pick(tasks.random, [6000, 20_000]) };
    // A page leaves a server long before a node's call times out, so some calls time out at once.
    const call: web.Exposable['call'] = (...input) => {
      const result = exposable.call(...input);
      if (!tasks.random.chance(0.05)) return result;
      result.catch(() => undefined);
      return Promise.reject(new SynodError({ code: 'TIMED_OUT', message: 'no answer', effect: 'unknown' }));
    };
    const service = new library.CommandService({ call, newSessionId: () => randomUUID(), report() {} });
    servers.set(tasks.process.host, { process: tasks.process, service });
    const isServed = tasks.duty('a command of a page is answered');
    for (const user of users) {
      let order = openPage(tasks, library, servers, orders, user);
      tasks.repeat(600, async () => {
        const outcomes = await Promise.all(Array.from({ length: pick(tasks.random, [1, 1, 3]) }, order));
        const codes = outcomes.map(({ error }) => error?.code);
        if (codes.some((code) => code === undefined || code === 'SOLD_OUT')) isServed();
        if (codes.includes('USER_CHANGED')) order = openPage(tasks, library, servers, orders, user);
      });
    }
    tasks.repeat(1000, async () => {
      const from = orders.checked;
      const { value = [] } = await tasks.call('read', (limits) =>
        node.read((state) => state.orders.slice(from), limits),
      );
      for (const [at, order] of value.entries()) orders.saw(from + at, order);
    });
  };
}

/** Opens a page, and returns the function that makes and checks one of its calls. */
function openPage(tasks: Tasks, library: typeof web, servers: Servers, orders: TrueOrders, user: string) {
  const { random, stage, process } = tasks;
  const page: Page = { user, lastWrite: 0 };
  const state = new library.ClientState();
  const link = new PageLink(tasks, servers, state, user);
  const queue = new library.CommandQueue({
    state,
    clock: process.clock,
    timeOfDay: () => Date.now(),
    random: () => random.float(),
    open: (name, signal) => link.call((service, caller) => service.open(name, caller), signal),
    send(name, request, signal) {
      const serve = (service: web.CommandService, caller: web.Caller) =>
        service.run(
          name,
          { ...request, input: { ...(request.input as OrderInput), user: caller.from } },
          caller,
        );
      if (random.chance(0.02)) link.forge('eve', serve);
      return link.call(random.chance(0.05) ? refuse : serve, signal);
    },
  });
  return async () => {
    const write = orders.next(page);
    // The diagnosis rightly reports results that are lost because of their size.
    const isLarge = !stage.deployment.script.isRoutine && random.chance(0.1);
    const input: OrderInput = { write, ballast: isLarge ? 1000 : 0 };
    const timeoutMs = random.chance(0.8) ? limitMs : pick(random, [3, 30, 300]);
    const outcome = await stage.progress.call(
      process,
      'order',
      { limitMs: timeoutMs, mayFail: true },
      async () => {
        const result = await queue.call('order', input, { timeoutMs, signal: tasks.signal });
        return (result as ReturnType<typeof pageCommands.order>).length;
      },
    );
    const { value, error } = outcome;
    if (error?.code === 'SUPERSEDED') tasks.fail('writes', `the open write ${write} was overtaken`);
    if (error?.code === 'SESSION_LOST') stage.deployment.world.coverage.reach('a page lost its session');
    if (value !== undefined) orders.writes.applied(write, value);
    orders.writes.answered(write, outcome);
    return outcome;
  };
}

/** Refuses an attempt before it reaches the node, as `args` may. */
function refuse(): Promise<never> {
  return Promise.reject(new CallRefusedError({ code: 'NOT_NOW', message: 'not now' }));
}

/** Checks the orders in the state against the calls of the pages. */
class TrueOrders {
  readonly writes: Writes;
  /** The orders before this position have been checked. */
  checked = 0;
  readonly #world: Stage['deployment']['world'];
  readonly #pages = new Map<number, Page>();

  constructor(stage: Stage) {
    this.writes = new Writes(stage);
    this.#world = stage.deployment.world;
  }

  /** Returns the number for the next call of a page. */
  next(page: Page): number {
    const write = this.writes.next();
    this.#pages.set(write, page);
    return write;
  }

  /** Records that a read has shown an order at a position. */
  saw(position: number, { write, user }: Order): void {
    this.writes.applied(write, position + 1);
    const page = this.#pages.get(write);
    if (position < this.checked || page === undefined) return;
    if (user !== page.user)
      this.#world.fail('writes', `write ${write} of ${page.user} was applied as ${user}`);
    if (write < page.lastWrite)
      this.#world.fail(
        'writes',
        `write ${write} was applied after ${page.lastWrite}, a later call of its page`,
      );
    page.lastWrite = write;
    this.checked++;
  }
}
