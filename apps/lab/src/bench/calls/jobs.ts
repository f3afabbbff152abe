/** The jobs of the benchmark of calls, as the client's process does them. */
import { type Client, order, type Publication, type streams } from './service.js';

/** One row of the benchmark. */
export interface Job {
  /** How many operations run at once. Default 1. */
  readonly inFlight?: number;
  /** The calls, items or deliveries in one operation. Times are reported for one of them. Default 1. */
  readonly units?: number;
  /** Whether the job sends changes to subscribers. Only the server's processor time is then reported. */
  readonly isFanOut?: true;
  /** Idle time before each operation, in milliseconds. Default: none. */
  readonly pauseMs?: number;
  /** Connects, and returns the function that does one operation. */
  prepare(connect: Connect): Promise<() => Promise<unknown>>;
}

type Connect = (carriesBytes: boolean) => Promise<Client>;

const subscriberCount = 100;

/** The jobs, by title. */
export const jobs: Readonly<Record<string, Job>> = {
  'a call, 64 in flight': { ...calling('place', order), inFlight: 64 },
  'a call, 1 in flight': calling('place', order),
  'a result of 10 kB of JSON': calling('records', 'plain'),
  'the same, with one `undefined`': calling('records', 'undefined'),
  'the same, with 90 dates': calling('records', 'dates'),
  'a result of 1 MiB of bytes': calling('bytes', 2 ** 20),
  'a streamed item of 100 B': streaming('items', 1000),
  'a streamed item of 64 KiB': streaming('chunks', 100),
  'a change of 100 B to 100 clients': fanningOut({ size: 'small', count: 1 }),
  'a change of 10 kB to 100 clients': fanningOut({ size: 'large', count: 1 }),
  '16 changes of 100 B at once to 100 clients': fanningOut({ size: 'small', count: 16 }),
};

/** Longer than the time for which the mesh's send window counts a confirmation. */
const pauseMs = 120;

/** The jobs that compare the mesh with bare `ws`, by title. */
export const resultJobs: Readonly<Record<string, Job>> = {
  '256 B in a series': fetching(256),
  '256 B after a pause': { ...fetching(256), pauseMs },
  '64 KiB in a series': fetching(2 ** 16),
  '64 KiB after a pause': { ...fetching(2 ** 16), pauseMs },
  '1 MiB in a series': fetching(2 ** 20),
  '1 MiB after a pause': { ...fetching(2 ** 20), pauseMs },
};

function fetching(length: number): Job {
  return {
    async prepare(connect) {
      const client = await connect(true);
      return async () => {
        const result = await client.call('bytes', length);
        if (!(result instanceof Uint8Array) || result.length !== length)
          throw new Error(`the result does not have ${length} bytes`);
      };
    },
  };
}

function calling(method: Parameters<Client['call']>[0], input?: unknown): Job {
  return {
    async prepare(connect) {
      const client = await connect(method === 'bytes');
      return () => client.call(method, input);
    },
  };
}

function streaming(method: keyof typeof streams, count: number): Job {
  return {
    units: count,
    async prepare(connect) {
      const client = await connect(method === 'chunks');
      return async () => {
        let received = 0;
        await client.stream(method, count, () => received++);
        if (received !== count) throw new Error(`${received} of ${count} items have arrived`);
      };
    },
  };
}

/** All jobs of a process share the subscribers, because each change goes to all of them. */
let subscribers: ReturnType<typeof subscribeAll> | undefined;

function fanningOut(publication: Publication): Job {
  const units = subscriberCount * publication.count;
  return {
    units,
    isFanOut: true,
    async prepare(connect) {
      subscribers ??= subscribeAll(connect);
      const updates = await subscribers;
      const publisher = await connect(false);
      return () => Promise.all([updates(units), publisher.call('publish', publication)]);
    },
  };
}

/** Connects the subscribers. Returns a function that waits for a number of further updates, of all of them together. */
async function subscribeAll(connect: Connect): Promise<(count: number) => Promise<void>> {
  let missing = 0;
  let onComplete = (): void => {};
  const updates = (count: number) =>
    new Promise<void>((resolve) => {
      missing = count;
      onComplete = resolve;
    });
  const subscribed = updates(subscriberCount);
  for (let index = 0; index < subscriberCount; index++) {
    const client = await connect(false);
    client.subscribe?.(() => {
      if (--missing === 0) onComplete();
    });
  }
  await subscribed;
  return updates;
}
