/** The service that every candidate of the benchmark of calls implements. */
import { randomBytes } from 'node:crypto';

/** One library, as a server and as its client. Each runs in a process of its own. */
export interface Candidate {
  /** Serves {@link calls}, {@link streams} and `publish` on the loopback interface. The next port is free too. */
  serve(port: number): Promise<unknown>;
  /** @param carriesBytes - For libraries whose user chooses between JSON and a binary encoding. */
  connect(port: number, carriesBytes: boolean): Promise<Client>;
}

/** One connection to the service. */
export interface Client {
  call(method: keyof typeof calls | 'publish', input?: unknown): Promise<unknown>;
  /** Receives `count` items: as a stream, or as plain messages if the library has no streams. */
  stream(method: keyof typeof streams, count: number, onItem: () => void): Promise<unknown>;
  /** Calls `onUpdate` once when the server has the subscription, and then for each published change. */
  subscribe?(onUpdate: () => void): unknown;
}

/** The input of `publish`, which sends `count` changes to every subscriber in one turn of the event loop. */
export interface Publication {
  readonly size: 'small' | 'large';
  readonly count: number;
}

/** The input of `place`. */
export const order = { customer: 'customer-4711', items: [1, 2, 3].map((id) => ({ id, count: 2 })) };

/** An object of about 100 bytes of JSON. */
const recordOf = (id: number) => ({
  id,
  title: `the title of card ${id}`,
  owner: 'customer-4711',
  isDone: id % 3 === 0,
  due: new Date(1.8e12 + id * 1000).toISOString(),
});
const plain = Array.from({ length: 90 }, (_, id) => recordOf(id));
const records = {
  plain,
  undefined: plain.with(45, Object.assign(recordOf(45), { note: undefined })),
  dates: plain.map((record) => ({ ...record, due: new Date(record.due) })),
};
const mebibyte = new Uint8Array(randomBytes(2 ** 20));
const chunk = mebibyte.slice(0, 2 ** 16);

/** The methods with one result. */
export const calls = {
  place: ({ customer, items }: typeof order) => ({ customer, lines: items.length, isAccepted: true }),
  records: (kind: keyof typeof records) => records[kind],
  bytes: (length: number) => mebibyte.subarray(0, length),
};

/** The methods that yield items. */
export const streams = {
  async *items(count: number) {
    for (let index = 0; index < count; index++)
      yield { index, kind: 'token', conversation: 'conversation-4711', text: 'a few words of the answer' };
  },
  async *chunks(count: number) {
    for (let index = 0; index < count; index++) yield chunk;
  },
};

/** Returns the method `publish`, given the function that sends one change to all subscribers. */
export function publishing(send: (change: unknown) => void): (publication: Publication) => boolean {
  const changes = { small: recordOf(1), large: plain };
  return ({ size, count }) => {
    for (let sent = 0; sent < count; sent++) send(changes[size]);
    return true;
  };
}

/** Reads all items of a stream. */
export async function readAll(items: AsyncIterable<unknown>, onItem: () => void): Promise<void> {
  for await (const _ of items) onItem();
}
