/** A leader and a follower without a network: each request is evaluated, and applied on both at once. */
import { expect } from 'vitest';
import type { Machine } from '../../src/index.js';
import { Evaluator } from '../../src/machine/evaluator.js';
import { encodeEntry } from '../../src/machine/log-format.js';
import { MachineState } from '../../src/machine/machine-state.js';
import { errorOf } from '../../src/machine/outcome.js';
import { type MachineListener, ReplicatedMachine } from '../../src/machine/replicated-machine.js';
import type { Request } from '../../src/machine/requests.js';

/** Creates both. `state` and the listener belong to the follower. */
export function replicas(machine: Machine<unknown, unknown>, listener?: MachineListener) {
  const leader = new MachineState(machine);
  const state = new MachineState(machine, new ReplicatedMachine(listener));
  const view = new Evaluator({ ...leader, timerFailed: () => undefined }, 2 ** 47);
  const submit = (request: Request, atMs = 1000) => {
    const { entries, outcome } = view.evaluate(request, { nowMs: atMs, uptimeMs: atMs });
    const log = entries.map((entry) => encodeEntry(entry).slice());
    for (const { committed } of [leader, state]) for (const entry of log) committed.apply(0, entry);
    expect(state.committed.digest()).toBe(leader.committed.digest());
    return { outcome, log, bytes: Buffer.concat(log).length };
  };
  const execute = (name: string, input?: unknown) => {
    const { outcome, bytes } = submit({ type: 'direct', command: { name, input, key: undefined } });
    if (outcome && 'code' in outcome) return { type: 'failed', bytes, error: errorOf(name, outcome) };
    return { type: 'done', bytes, result: outcome?.result };
  };
  submit({ type: 'tick' });
  return { leader, state, submit, execute };
}

/** Replaces the data of one replica by a snapshot of another. */
export function copyReplica(from: ReplicatedMachine, to = new ReplicatedMachine()): ReplicatedMachine {
  const restore = to.restore();
  for (const piece of from.snapshot()) restore.write(piece);
  restore.finish();
  return to;
}
