/** State machines that violate their contract. Each violation is found with the first seeds. */

import { ByteReader, ByteWriter, type StateMachine, type StateMachineRestore } from '@synod/core';
import { createRaftEngine, type RaftMessage, raftMessageCodec } from '@synod/raft';
import { type EngineUnderTest, simulateEngine } from '@synod/testing/simulation';
import { describe, expect, it } from 'vitest';
import { simulate, type Workload } from '../src/index.js';

const raft: EngineUnderTest<RaftMessage> = {
  create: (start) => createRaftEngine({ ...start, retainedEntries: 100 }),
  codec: raftMessageCodec,
  electsByLog: true,
};

/** Three sums. The first byte of a command selects the sum, and the second one is added to it. */
class Sums implements StateMachine<unknown> {
  sums: number[] = [0, 0, 0];

  apply(_index: number, command: Uint8Array): unknown {
    const [name = 0, amount = 0] = command;
    const sum = (this.sums[name % 3] ?? 0) + amount;
    this.sums[name % 3] = sum;
    return sum;
  }

  snapshot(): Iterable<Uint8Array> {
    const writer = new ByteWriter();
    for (const sum of this.sums) writer.varint(sum);
    return [writer.take()];
  }

  restore(): StateMachineRestore {
    const writer = new ByteWriter();
    return {
      write: (chunk) => writer.raw(chunk),
      finish: () => {
        const reader = new ByteReader(writer.view());
        this.sums = [reader.varint(), reader.varint(), reader.varint()];
      },
    };
  }
}

function summing(createMachine: () => Sums, read = ({ sums }: Sums): unknown => sums[0]) {
  const workload: Workload<Sums, readonly number[], unknown> = {
    createMachine,
    next: ({ random }) => (random.chance(0.2) ? [] : [random.integer(0, 3), random.integer(1, 50)]),
    encode: (request) => (request.length === 0 ? undefined : Uint8Array.from(request)),
    read,
  };
  return workload;
}

/** Replaces some methods of a correct state machine. */
function broken(parts: (machine: Sums, sound: Sums) => Readonly<Record<string, unknown>>): () => Sums {
  return () => {
    const machine = new Sums();
    const { apply, snapshot, restore } = machine;
    const sound = Object.assign(new Sums(), {
      apply: apply.bind(machine),
      snapshot: snapshot.bind(machine),
      restore: restore.bind(machine),
    });
    return Object.assign(machine, parts(machine, sound));
  };
}

const contract = 'state machine contract';

const table: readonly (readonly [string, () => Sums, string, RegExp])[] = [
  [
    'apply throws on some commands',
    broken((_, sound) => ({
      apply: (index: number, command: Uint8Array) => {
        if (command[1] === 13) throw new Error('unlucky');
        return sound.apply(index, command);
      },
    })),
    contract,
    /apply\(\) threw on the command at index \d+ .*unlucky/,
  ],
  [
    'apply is async',
    broken((_, sound) => ({
      apply: async (index: number, command: Uint8Array) => sound.apply(index, command),
    })),
    contract,
    /apply\(\) returned a promise/,
  ],
  [
    'apply changes its command although it has readsCommandsInPlace',
    broken((_, sound) => ({
      readsCommandsInPlace: true,
      apply: (index: number, command: Uint8Array) => {
        const result = sound.apply(index, command);
        command.reverse();
        return result;
      },
    })),
    contract,
    /changed the bytes of the command/,
  ],
  [
    'apply keeps its command although it has readsCommandsInPlace',
    broken((machine, sound) => {
      let kept: Uint8Array = Uint8Array.of(0, 0);
      return {
        readsCommandsInPlace: true,
        apply: (index: number, command: Uint8Array) => {
          sound.apply(index, kept);
          kept = command;
          return machine.sums.length;
        },
      };
    }),
    'equal states',
    /./,
  ],
  [
    'apply returns an object of its state that it changes later',
    broken((machine, sound) => ({
      apply: (index: number, command: Uint8Array) => {
        sound.apply(index, command);
        return machine.sums;
      },
    })),
    contract,
    /the result of index \d+ changed/,
  ],
  [
    'applyInSteps throws',
    broken(() => ({
      *applyInSteps() {
        yield;
        throw new Error('a bug in the steps');
      },
    })),
    contract,
    /a bug in the steps/,
  ],
  [
    'applyInSteps is async',
    broken(() => ({
      async *applyInSteps() {
        yield;
      },
    })),
    contract,
    /must return a synchronous generator/,
  ],
  [
    'applyInSteps has another effect than apply',
    broken(() => ({
      *applyInSteps() {
        yield;
      },
    })),
    'equal states',
    /different state/,
  ],
  [
    'snapshot omits a field that digest covers',
    broken((_, sound) => {
      let count = 0;
      return {
        apply: (index: number, command: Uint8Array) => {
          count++;
          return sound.apply(index, command);
        },
        digest: () => count,
      };
    }),
    'equal states',
    /different state/,
  ],
  [
    'snapshot returns a string',
    broken(({ sums }) => ({ snapshot: () => sums.join() })),
    contract,
    /returned text/,
  ],
  [
    'snapshot returns numbers',
    broken((machine) => ({ snapshot: () => machine.sums })),
    contract,
    /piece 0 of snapshot\(\) is a number/,
  ],
  [
    'snapshot is async',
    broken((_, sound) => ({ snapshot: async () => sound.snapshot() })),
    contract,
    /returned a promise/,
  ],
  [
    'snapshot throws',
    broken(() => ({
      snapshot: () => {
        throw new Error('out of memory');
      },
    })),
    contract,
    /out of memory/,
  ],
  [
    'snapshot reads the state late although it has hasLazySnapshots',
    broken((_, sound) => ({
      hasLazySnapshots: true,
      *snapshot() {
        yield* sound.snapshot();
      },
    })),
    contract,
    /hasLazySnapshots, but its snapshot at index \d+ changed/,
  ],
  [
    'restore returns nothing',
    broken(() => ({ restore: () => undefined })),
    contract,
    /restore\(\) returned undefined/,
  ],
  [
    'restore has an async finish',
    broken((_, sound) => ({
      restore: () => {
        const restore = sound.restore();
        return { write: restore.write, finish: async () => restore.finish() };
      },
    })),
    contract,
    /finish\(\) of the state machine returned a promise/,
  ],
  [
    'restore uses only the last chunk',
    broken((_, sound) => ({
      restore: () => {
        let restore = sound.restore();
        const write = (chunk: Uint8Array) => {
          restore = sound.restore();
          restore.write(chunk);
        };
        return { write, finish: () => restore.finish() };
      },
    })),
    contract,
    /finish\(\) of the state machine threw/,
  ],
];

describe('a state machine in which', () => {
  it.each(table)('%s is detected with the first seeds', async (_, createMachine, rule, message) => {
    const workload = summing(createMachine);
    const { failure } = await simulate({ engine: raft, workload, seeds: [1, 5], shrinks: false });
    expect(failure?.finding).toMatchObject({ rule, message: expect.stringMatching(message) });
  });

  it.each(table)(
    '%s is also detected in an engine-only simulation',
    (_, createMachine, invariant, message) => {
      const workload = summing(createMachine);
      const { failure } = simulateEngine({
        engine: raft,
        workload,
        seeds: [1, 5],
        ticks: 400,
        shrinks: false,
      });
      expect(failure?.finding).toMatchObject({ invariant, message: expect.stringMatching(message) });
    },
  );

  it('reads are async is detected with the first seeds', async () => {
    const workload = summing(
      () => new Sums(),
      async ({ sums }) => sums[0],
    );
    const { failure } = await simulate({ engine: raft, workload, seeds: [1, 5], shrinks: false });
    expect(failure?.finding).toMatchObject({
      rule: contract,
      message: expect.stringContaining('a promise'),
    });
  });

  it('only the check of the history finds a fault is detected, with the words of that check', async () => {
    const checkHistory = (history: readonly unknown[]) => (history.length > 0 ? 'a sum is wrong' : undefined);
    const workload = { ...summing(() => new Sums()), checkHistory };
    const options = { engine: raft, workload, seconds: 1, shrinks: false };
    const { failure } = await simulate({ ...options, seeds: [1, 1] });
    expect(failure?.finding).toMatchObject({ rule: 'history', message: 'a sum is wrong' });
  });

  it.each([
    ['nothing is wrong', () => new Sums()],
    ['digest throws, which a node tolerates', broken(() => ({ digest: () => expect.unreachable() }))],
    [
      'applyInSteps and digest are correct',
      broken((machine, sound) => ({
        *applyInSteps(index: number, command: Uint8Array) {
          yield;
          return sound.apply(index, command);
        },
        digest: () => machine.sums.join(),
      })),
    ],
    [
      'a lazy snapshot reuses one buffer',
      broken((_, sound) => {
        function* byteByByte(chunks: Iterable<Uint8Array>) {
          const buffer = new Uint8Array(1);
          for (const chunk of chunks) for (const byte of chunk) yield buffer.fill(byte);
        }
        return { hasLazySnapshots: true, snapshot: () => byteByByte(sound.snapshot()) };
      }),
    ],
    [
      'snapshot is a generator',
      broken((_, sound) => ({
        *snapshot() {
          yield* sound.snapshot();
        },
      })),
    ],
    [
      'apply changes and keeps its commands',
      broken((_, sound) => {
        const kept: Uint8Array[] = [];
        return {
          apply: (index: number, command: Uint8Array) => {
            const result = sound.apply(index, command);
            kept.push(command.reverse());
            return result;
          },
        };
      }),
    ],
  ])('%s is accepted', async (_, createMachine) => {
    const workload = summing(createMachine);
    const report = await simulate({ engine: raft, workload, seeds: [1, 5], seconds: 5 });
    expect(report.explanation).toBe('');
    expect(simulateEngine({ engine: raft, workload, seeds: [1, 3], ticks: 200 }).explanation).toBe('');
  });
});

/** Options that both simulations take. */
interface Options {
  readonly engine: typeof raft;
  readonly workload: ReturnType<typeof summing>;
  readonly seeds: readonly [number, number];
  readonly shrinks: boolean;
  readonly faults?: readonly never[];
}

const droppingProposals: typeof raft = {
  ...raft,
  create(...parameters) {
    const engine = raft.create(...parameters);
    const step = engine.step.bind(engine);
    engine.step = (input) => (input.type === 'propose' ? undefined : step(input));
    return engine;
  },
};

describe.each([
  ['simulate', (options: Options) => simulate({ seconds: 2, ...options })],
  ['simulateEngine', async (options: Options) => simulateEngine({ ticks: 100, ...options })],
])('%s', (_, run) => {
  const workload = summing(() => new Sums());
  const options: Options = { engine: raft, workload, seeds: [1, 5], shrinks: false };

  it('accepts commands of 3,000 bytes', async () => {
    const report = await run({ ...options, workload: { ...workload, encode: () => new Uint8Array(3000) } });
    expect(report.explanation).toBe('');
    expect(report.answered).toBeGreaterThan(0);
  });

  it('detects an engine that drops proposals, although clients give up on them', async () => {
    const { explanation } = await run({ ...options, engine: droppingProposals });
    expect(explanation).toMatch(/no command is answered|still wait for an answer/);
  });

  it('accepts a workload that only reads after a client has given up on its one command', async () => {
    const next: typeof workload.next = ({ client, sequence }) =>
      client === 1 && sequence === 1 ? [1, 1] : [];
    const report = await run({
      ...options,
      seeds: [1, 1],
      engine: droppingProposals,
      workload: { ...workload, next },
    });
    expect(report.explanation).toBe('');
  });

  it('refuses the name of a fault that it does not know', async () => {
    await expect(run({ ...options, faults: ['reboot' as never] })).rejects.toThrow(/a fault is .reboot./);
  });
});

it('a correct state machine of 300 kB catches up by a snapshot in time', async () => {
  const engine: typeof raft = {
    ...raft,
    create: (start) => createRaftEngine({ ...start, retainedEntries: 5 }),
  };
  const padding = new Uint8Array(300_000);
  const workload = summing(broken((_, sound) => ({ snapshot: () => [...sound.snapshot(), padding] })));
  // The killed node needs a snapshot only if the leader has shortened its log, which depends on the seed. So the other
  // two nodes request one just before the recovery. At least one of them is a follower.
  const faults = [
    { kind: 'kill', atMs: 900, durationMs: 2000, node: 0, seed: 1 },
    { kind: 'snapshot', atMs: 1999, durationMs: 0, node: 1, seed: 1 },
    { kind: 'snapshot', atMs: 1999, durationMs: 0, node: 2, seed: 1 },
  ] as const;
  const script = { seed: 9, nodes: 3, durationMs: 2000, startsAlone: false, faults };
  const { explanation, coverage } = await simulate({ engine, workload, script });
  expect(explanation).toBe('');
  expect(coverage).toHaveProperty('snapshotReceiveStarted');
});
