/** The calls of one node are executed in the order in which they were made. */
import { setImmediate, setTimeout } from 'node:timers/promises';
import { type EngineKind, isSynodError, Random, SynodError } from '@synod/core';
import { ManualClock } from '@synod/core/memory';
import { expect, it } from 'vitest';
import { machine } from '../src/index.js';
import { decodeRequest } from '../src/machine/requests.js';
import { OpenCalls } from '../src/node/open-calls.js';
import { openCluster } from '../src/testing.js';
import { replicas } from './support/replicas.js';

const definition = {
  initial: { numbers: new Set<number>() },
  commands: {
    add(state: { numbers: Set<number> }, number: number) {
      if (state.numbers.has(number) || number < 0) throw new Error('repeated or negative');
      state.numbers.add(number);
    },
  },
};
const list = machine(definition);
const upTo = (length: number) => Array.from({ length }, (_, number) => number);

/** The calls of a node, whose requests reach the log only when the test delivers them. */
function callsWithoutNetwork() {
  const clock = new ManualClock();
  const requests: { readonly refuse?: (error: SynodError) => void; readonly entry: Uint8Array }[] = [];
  const calls = new OpenCalls({
    id: 'n1',
    clock,
    token: 'process',
    version: 1,
    leader: () => 'n2',
    send: (request) => new Promise((_, refuse) => requests.push({ refuse, entry: request.slice() })),
    explain: () => '',
  });
  const replicated: ReturnType<typeof replicas> = replicas(list, {
    noticed: (notice) => calls.noticed(notice, replicated.state.committed.root),
  });
  return { clock, requests, calls, replicated };
}

it.each(upTo(20))(
  'requests that are lost, refused, repeated and reordered keep the order (seed %i)',
  async (seed) => {
    const random = new Random(seed);
    const { clock, requests, calls, replicated } = callsWithoutNetwork();
    const effects: string[] = [];
    let made = 0;
    let ended = 0;
    while (ended < 200) {
      for (let count = random.integer(0, 3); count > 0 && made < 200; count--) {
        const input = made++;
        const timeoutMs = input % 7 === 0 ? 100 : 1e7;
        void calls
          .call({ name: 'add', input, key: undefined }, timeoutMs)
          .then(
            () => 'done',
            (error: unknown) =>
              isSynodError(error) && error.code === 'TIMED_OUT' ? error.effect : `${error}`,
          )
          .then((effect) => {
            effects[input] = effect;
            ended++;
          });
      }
      await setImmediate();
      clock.advance(25);
      const [request] = requests.splice(random.integer(0, Math.min(3, requests.length + 1)), 1);
      if (request === undefined || random.chance(0.1)) continue;
      if (request.refuse !== undefined && random.chance(0.1))
        request.refuse(new SynodError({ code: 'NOT_LEADER', message: '' }));
      else {
        replicated.submit(decodeRequest(request.entry));
        if (random.chance(0.2)) requests.push({ entry: request.entry });
      }
    }
    for (const { entry } of requests) replicated.submit(decodeRequest(entry));
    const executed = replicated.state.read((state: typeof list.initial) => [...state.numbers]);
    const isExecuted = (number: number) =>
      effects[number] === 'done' || (effects[number] === 'unknown' && executed.includes(number));
    expect(executed).toEqual(upTo(200).filter(isExecuted));
    expect(effects.filter((effect, number) => effect !== 'done' && number % 7 !== 0)).toEqual([]);
  },
);

it.each<EngineKind>(['raft', 'paxos'])(
  'the order holds while the leadership moves, with %s',
  async (engine) => {
    await using cluster = await openCluster(list, { engine });
    const node = cluster.node('n1');
    const calls: Promise<void>[] = [];
    const producer = setInterval(() => calls.push(node.commands.add(calls.length)), 1);
    for (let round = 0; round < 4; round++) {
      await setTimeout(20);
      await node.transferLeadership().catch(() => undefined);
    }
    clearInterval(producer);
    await Promise.all(calls);
    expect(await node.read((state) => [...state.numbers])).toEqual(upTo(calls.length));
  },
);

it('a slow schema keeps the order, and a call that fails does not stop later ones', async () => {
  const validate = (value: unknown) =>
    value === 4
      ? { value }
      : setTimeout(
          20 - 5 * Number(value),
          value === 2 ? { issues: [{ message: 'no' }] } : { value: Number(value) },
        );
  const schemas = { add: { '~standard': { version: 1, vendor: 'test', validate } } } as const;
  await using cluster = await openCluster(machine({ ...definition, schemas }), { size: 1 });
  const node = cluster.node('n1');
  await Promise.allSettled([0, -1, 1, 2, 3, 4].map((number) => node.commands.add(number)));
  expect(await node.read((state) => [...state.numbers])).toEqual([0, 1, 3, 4]);
});
