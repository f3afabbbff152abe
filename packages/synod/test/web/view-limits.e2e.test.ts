/** With a heap of 256 MB and default limits, the views of one user harm neither the leader nor another user. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  cleanUp,
  reserveAddress,
  Subprocess,
  temporaryDirectory,
  waitFor,
} from '@synod/testing/internal/processes';
import { typedCalls } from '@synod/transport-ws/client';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type Api, createClient } from '../../src/client.js';

interface Status {
  readonly busyMs: number;
  readonly leader: string;
  readonly term: number;
}
type Server = Api<{ bump: [undefined, number] }, { count: [string, number]; status: [string, Status] }>;

/** The default election timeout, in milliseconds. */
const electionMs = 500;
const program = fileURLToPath(new URL('../support/viewed-node.mjs', import.meta.url));
const nodes = new Map<string, { readonly subprocess: Subprocess; readonly url: string }>();

beforeAll(async () => {
  const directory = await temporaryDirectory('views');
  const peers: Record<string, string> = {};
  for (const id of ['n1', 'n2', 'n3']) peers[id] = `ws://${await reserveAddress()}`;
  const start = async (id: string) => {
    // A busy machine would cause elections by itself. So the test also compares the longest turn with the default.
    const options = JSON.stringify({ id, peers, directory: join(directory, id), electionTimeoutMs: 4000 });
    const subprocess = new Subprocess([process.execPath, '--max-old-space-size=256', program, options]);
    const [, url = ''] = await subprocess.printed(/listening at (.*)\n/);
    nodes.set(id, { subprocess, url });
  };
  await Promise.all(Object.keys(peers).map(start));
});
afterAll(cleanUp);

const connect = (id: string, credentials: string) =>
  createClient<Server>({ url: nodes.get(id)?.url ?? '', credentials });

async function statusOf(id: string): Promise<Status> {
  await using client = connect(id, 'operator');
  const view = client.view('status', '');
  view.subscribe(() => undefined);
  return await waitFor(`the status of ${id}`, () => view.get().value);
}

/** Opens streams, and reads only the first item of each, as a client does that has stopped reading. */
function flood(
  id: string,
  view: string,
  connections: number,
  streams: number,
  inputOf: (at: number) => string,
) {
  const clients = Array.from({ length: connections }, () => connect(id, 'eve'));
  const outcomes = clients.flatMap(({ socket }, connection) => {
    const call = typedCalls<Record<string, (input: string) => AsyncIterable<unknown>>>(socket);
    return Array.from({ length: streams }, (_, at) =>
      call
        .stream(`view/${view}`, inputOf(connection * streams + at))
        [Symbol.asyncIterator]()
        .next()
        .then(
          () => 'value',
          ({ code }) => String(code),
        ),
    );
  });
  return {
    outcomes: Promise.all(outcomes).then((all) => [...new Set(all)]),
    [Symbol.asyncDispose]: async () =>
      void (await Promise.all(clients.map(({ socket }) => socket.close({ drainMs: 0 })))),
  };
}

it.each<[string, string, number, number, (at: number) => string, RegExp]>([
  ['1,000 searches of 2,000 rows', 'search', 1, 1000, String, /value/],
  ['300 values of 1 MB', 'large', 2, 150, String, /value/],
  ['one value of 1 MB, 300 times', 'large', 2, 150, () => '', /value/],
  ['inputs of 3 MB', 'count', 16, 1, (at) => `${at}`.padEnd(3_000_000), /value/],
  ['as many views as the connections allow', 'count', 16, 1024, String, /OVERLOADED|PEER_LOST/],
])(
  'the leader serves another user while one follows %s',
  async (_, view, connections, streams, inputOf, outcome) => {
    const before = await statusOf('n1');
    await using ada = connect(before.leader, 'ada');
    const count = ada.view('count', '');
    const statuses = new Set<string>();
    count.subscribe(({ status }) => statuses.add(status));
    await waitFor('the first value', () => count.get().status === 'live');

    await using eve = flood(before.leader, view, connections, streams, inputOf);
    let outcomes: readonly string[] | undefined;
    void eve.outcomes.then((all) => (outcomes = all));
    for (let later = 0; later < 3; later += outcomes === undefined ? 0 : 1) {
      const bumped = await ada.call('bump');
      await waitFor('the change', () => count.get().value === bumped);
    }
    expect(`${outcomes}`).toMatch(outcome);
    expect([...statuses]).toEqual(['loading', 'live']);

    expect([...nodes.values()].map(({ subprocess }) => subprocess.isRunning || subprocess.stderr)).toEqual([
      true,
      true,
      true,
    ]);
    const after = await Promise.all([...nodes.keys()].map(statusOf));
    expect(Math.max(...after.map(({ busyMs }) => busyMs))).toBeLessThan(electionMs);
    expect(after.map(({ term }) => term)).toEqual(Array(3).fill(before.term));
  },
);
