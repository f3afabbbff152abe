/**
 * The views of a simulated application. They run through the real views of a node and the real stores of `synod/client`.
 * Each process views its own node. A page could have come from any server, so a new view is compared with all earlier ones.
 */
import { SynodError } from '@synod/core';
import type { Offline, Update } from '@synod/transport-ws/client';
import type * as web from 'synod/internal';
import type { Tasks } from './tasks.js';

/** The part of the state that is viewed. `count` is the length of the list, and version 2 migrates it to an object. */
interface ViewedState {
  readonly list: readonly number[];
  readonly count: number | { readonly value: number };
}

interface Value {
  readonly length: number;
  readonly count: unknown;
  readonly args: string;
}

/** A user who may see the view unless the length of the list, divided by three, leaves this remainder. */
interface User {
  readonly id: string;
  readonly remainder?: number;
}

/** What the processes of a run know together. */
interface Known {
  /** The items of the list, each with the virtual time at which it was first seen. */
  readonly items: readonly ({ readonly atMs: number } | undefined)[];
  /** The greatest length that any view has shown. */
  length: number;
}

/** The views of one process. */
interface Viewing {
  readonly tasks: Tasks;
  readonly views: web.Views;
  readonly view: web.DeclaredView;
  readonly library: typeof web;
  readonly known: Known;
}

/** The memory for views. About ten fit. */
const bytesMax = 30_000;
const isAllowed = (length: number, { remainder }: User) => length % 3 !== remainder;

/** Returns a function that runs and checks views in each process of a run. */
export function useViews(items: Known['items'], library: typeof web): (tasks: Tasks, node: object) => void {
  const known: Known = { items, length: 0 };
  return (tasks, node) => {
    const { machine, views: viewsOf }: web.Exposable = Reflect.get(node, '~expose');
    const views = viewsOf();
    views.bytesMax = bytesMax;
    const viewing = { tasks, views, view: viewOf(machine.version), library, known };
    keepViewing(viewing);
    tasks.repeat(500, () => visit(viewing));
    // The diagnosis rightly reports views that are ended for lack of memory.
    if (!tasks.stage.deployment.script.isRoutine) tasks.repeat(4000, () => flood(viewing));
  };
}

function viewOf(version: number): web.DeclaredView {
  const selecting = (countOf: (state: ViewedState) => unknown) => (state: ViewedState, args: string) => ({
    length: state.list.length,
    count: countOf(state),
    args,
  });
  const first = selecting(({ count }) => count);
  const second = selecting(({ count }) => (count as { value: number }).value);
  return {
    name: 'list',
    allow: (state: ViewedState, _, user: User) => isAllowed(state.list.length, user),
    select: version === 1 ? first : second,
    // The function for version 7 must never run.
    previous: new Map([
      [7, second],
      [1, first],
    ]),
  };
}

/** One view lasts as long as its process, through snapshots and migrations. */
function keepViewing(viewing: Viewing): void {
  const { tasks, known } = viewing;
  const isCurrent = tasks.duty('its view is up to date');
  const page = openPage(viewing, { id: 'ada' }, 'a');
  tasks.repeat(500, () => {
    const { status, value } = page.store.get();
    const missedMs = status === 'live' ? (known.items[(value as Value).length]?.atMs ?? tasks.nowMs) : 0;
    if (status === 'live' && tasks.nowMs - missedMs < 1000) isCurrent();
  });
}

/** A page comes and goes. Sometimes it reconnects as another user, whose updates still arrive. */
async function visit(viewing: Viewing): Promise<void> {
  const { tasks } = viewing;
  const { random } = tasks;
  const user = { id: 'bob', remainder: random.integer(0, 3) };
  const page = openPage(viewing, user, random.chance(0.5) ? 'a' : 'b');
  await tasks.pause(500);
  if (random.chance(0.2)) {
    page.ending.abort(new SynodError({ code: 'USER_CHANGED', message: 'another user has logged in' }));
    await tasks.pause(500);
  }
  page.leave();
}

/** Opens a page with one view, and checks all that it shows. */
function openPage({ tasks, views, view, library, known }: Viewing, user: User, args: string) {
  const ending = new AbortController();
  let lengthMin = 0;
  async function* follow(signal: AbortSignal): AsyncGenerator<Update<Uint8Array> | Offline> {
    while (!signal.aborted) {
      lengthMin = Math.max(known.items.length, known.length);
      try {
        yield* views.follow(view, args, user, signal);
      } catch (error) {
        if (Object(error).code === 'OVERLOADED')
          tasks.fail('views', `a view of ${user.id}, who holds little, is ended`);
        yield { type: 'offline', error: error as Offline['error'] };
        await tasks.pause(200);
      }
    }
  }
  const stores = new library.ViewStores({
    ended: ending.signal,
    clock: tasks.process.clock,
    follow: (_name, _input, signal) => follow(AbortSignal.any([signal, tasks.signal])),
  });
  const store = stores.get(view.name, args);
  const leave = store.subscribe(({ status, value, error }) => {
    if (error?.code === 'MIGRATING')
      tasks.fail('views', 'a view waits for a migration, although it has previous');
    if (status !== 'live') return;
    const { length, count, args: shownArgs } = value as Value;
    if (ending.signal.aborted) tasks.fail('views', 'a view shows a value after its client has ended');
    if (!isAllowed(length, user))
      tasks.fail('views', `${user.id} sees the length ${length}, which is forbidden`);
    if (shownArgs !== args) tasks.fail('views', `the view of ${args} shows that of ${shownArgs}`);
    if (count !== length)
      tasks.fail('views', `a view shows the count ${JSON.stringify(count)} for ${length} items`);
    if (length < lengthMin) tasks.fail('freshness', `a view goes back from ${lengthMin} to ${length}`);
    lengthMin = length;
    known.length = Math.max(known.length, length);
  });
  return { store, ending, leave };
}

/** One user opens more views than fit, and another user then opens one. */
async function flood({ tasks, views, view }: Viewing): Promise<void> {
  const leaving = new AbortController();
  const length = 16;
  let earlierSteps = 0;
  const open = async (id: string, args: string) => {
    const allow = () => {
      if (id === 'eve') earlierSteps++;
      else if (earlierSteps === length) tasks.fail('views', `a view waits for all ${length} of another user`);
      return true;
    };
    // Each has a definition of its own, so that its first run of `allow` marks its first step.
    const own = { ...view, allow: once(allow) };
    for await (const _ of views.follow(own, args, { id }, leaving.signal))
      if (views.heldBytes > bytesMax)
        tasks.fail('views', `views hold ${views.heldBytes} bytes, which is too much`);
  };
  const streams = Array.from({ length }, (_, at) => open('eve', `${at}`.padEnd(300)));
  const ended = Promise.allSettled([...streams, open('cat', 'c')]);
  await tasks.pause(50);
  leaving.abort();
  if ((await ended).some((outcome) => Object(outcome).reason?.code === 'OVERLOADED'))
    tasks.stage.deployment.world.coverage.reach('views were ended for lack of memory');
}

function once(run: () => boolean): () => boolean {
  let result: boolean | undefined;
  return () => (result ??= run());
}
