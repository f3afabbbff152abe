/** Nodes with different code: the leader's decides, and no other node runs a handler. */
import { randomUUID } from 'node:crypto';
import { describe, expect, it, vi } from 'vitest';
import { CommandFailedError, machine } from '../src/index.js';
import { ReplicatedMachine } from '../src/machine/replicated-machine.js';
import { StateTree } from '../src/state/state-tree.js';
import { openCluster } from '../src/testing.js';
import { manualCluster } from './support/manual-cluster.js';

const initial = { tickets: [] as string[], reminders: 0 };
const sell = (release: string) => (state: typeof initial) =>
  state.tickets[state.tickets.push(`${release} ${randomUUID()} ${Date.now()}`) - 1];
const before = machine({ initial, commands: { sell: sell('old') } });
const after = machine({
  initial,
  timers: { remind: (state) => void state.reminders++ },
  commands: { sell: sell('new'), hold: (_state, ms: number, context) => context.after(ms, 'remind', 0) },
});

describe.each(['raft', 'paxos'] as const)('with %s', (engine) => {
  it('an edited command, a new command and a new timer are right whichever node leads', async () => {
    const warnings = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    const { start, pass } = manualCluster(engine, ['n1', 'n2', 'n3']);
    const [n1, n2, n3] = await Promise.all([start('n1', after), start('n2', before), start('n3', before)]);
    const lead = (id: string) => Promise.all([n1.transferLeadership(id), pass(1000)]);
    await pass(3000);
    await lead('n1');
    const tickets = [await n2.commands.sell()];
    await n1.commands.hold(2000);
    await lead('n2');
    tickets.push(await n1.commands.sell());
    await expect(n1.commands.hold(1)).rejects.toMatchObject({ code: 'UNKNOWN_COMMAND', effect: 'none' });
    await pass(3000);
    expect(warnings.mock.calls.join()).toMatch(/the timer remind is due, but the leader has no handler/);
    await lead('n1');
    await pass(4000);
    expect(tickets.join()).toMatch(/^new .*,old /);
    for (const node of [n1, n2, n3])
      expect(await node.read((state) => state)).toEqual({ tickets, reminders: 1 });
  });

  it('a restart runs no handler, and ignores another initial state', async () => {
    await using cluster = await openCluster(before, { size: 1, engine });
    const ticket = await cluster.node('n1').commands.sell();
    await cluster.stop('n1');
    const node = await cluster.start(
      'n1',
      machine({ initial: {}, commands: { sell: () => expect.unreachable() } }),
    );
    expect(await node.read((state) => state)).toEqual({ tickets: [ticket], reminders: 0 });
  });

  it('a leader that is cut off answers neither a command that throws nor one that changes nothing', async () => {
    const idle = machine({ initial, commands: { look: () => 1, fail: () => expect.unreachable() } });
    await using cluster = await openCluster(idle, { engine });
    const { id, commands } = cluster.node(cluster.leader ?? 'n1');
    await commands.look();
    cluster.isolate(id);
    const calls = [commands.look, commands.fail].map((call) =>
      call(undefined, { timeoutMs: 100 }).catch(({ code }) => code),
    );
    expect(await Promise.all(calls)).toEqual(['TIMED_OUT', 'TIMED_OUT']);
  });
});

it('an error of the application has its name and plain properties on every node', async () => {
  class SeatTaken extends Error {}
  const book = (state: { holder: object }): undefined => {
    throw Object.assign(new SeatTaken('taken'), { code: 'TAKEN', holder: state.holder, retry: () => 0 });
  };
  await using cluster = await openCluster(
    machine({ initial: { holder: { user: 'ann' } }, commands: { book } }),
  );
  for (const node of cluster.nodes) {
    const error = await node.commands.book().catch((thrown) => thrown);
    expect(error).toBeInstanceOf(CommandFailedError);
    expect({ ...error.cause }).toEqual({
      name: 'SeatTaken',
      message: 'taken',
      code: 'TAKEN',
      holder: { user: 'ann' },
    });
  }
});

it('a log or snapshot of another format is refused', () => {
  expect(() => new ReplicatedMachine().apply(1, Uint8Array.of(1, 5, 5, 0))).toThrow(
    expect.objectContaining({ code: 'UNKNOWN_COMMAND' }),
  );
  const restore = new ReplicatedMachine().restore();
  for (const piece of new StateTree().snapshot({ version: 1 })) restore.write(piece);
  expect(() => restore.finish()).toThrow(/another release/);
});
