/** Example of a user's test: a correct bank, and one with a bug that only a restored snapshot reveals. */

import { ByteReader, ByteWriter, type StateMachine } from '@synod/core';
import { createRaftEngine, type RaftMessage, raftMessageCodec } from '@synod/raft';
import { type EngineUnderTest, runScript, simulateEngine } from '@synod/testing/simulation';
import { describe, expect, it } from 'vitest';
import { simulate, type Workload } from '../src/index.js';

const raft: EngineUnderTest<RaftMessage> = {
  create: (start) => createRaftEngine({ ...start, retainedEntries: 100 }),
  codec: raftMessageCodec,
  electsByLog: true,
};

type Transfer = readonly [from: number, to: number, amount: number];

class Bank implements StateMachine<boolean> {
  balances = [100, 100, 100];
  refusals = 0;

  apply(_index: number, command: Uint8Array): boolean {
    const [from = 0, to = 0, amount = 0] = command;
    if ((this.balances[from] ?? 0) < amount) {
      this.refusals++;
      return false;
    }
    this.balances[from] = (this.balances[from] ?? 0) - amount;
    this.balances[to] = (this.balances[to] ?? 0) + amount;
    return true;
  }

  snapshot(): Iterable<Uint8Array> {
    const writer = new ByteWriter();
    for (const balance of this.balances) writer.varint(balance);
    writer.varint(this.refusals);
    return [writer.take()];
  }

  restore() {
    const writer = new ByteWriter();
    return {
      write: (chunk: Uint8Array) => writer.raw(chunk),
      finish: () => this.read(new ByteReader(writer.take())),
    };
  }

  read(reader: ByteReader): void {
    this.balances = [reader.varint(), reader.varint(), reader.varint()];
    this.refusals = reader.varint();
  }
}

class ForgetfulBank extends Bank {
  override read(reader: ByteReader): void {
    super.read(reader);
    this.refusals = 0;
  }
}

class UnstableBank extends Bank {
  static made = 0;
  readonly #number = UnstableBank.made++;

  override apply(index: number, command: Uint8Array): boolean {
    if (index === 40) this.refusals += this.#number;
    return super.apply(index, command);
  }
}

function banking(createMachine: () => Bank): Workload<Bank, Transfer, boolean> {
  return {
    createMachine,
    next: ({ random }) => [random.integer(0, 3), random.integer(0, 3), random.integer(1, 50)],
    encode: (transfer) => Uint8Array.from(transfer),
    check: ({ balances }) => {
      const total = balances.reduce((sum, balance) => sum + balance, 0);
      return total === 300 ? undefined : `the bank holds ${total} instead of 300`;
    },
  };
}

describe('the state machine of a user', () => {
  it('is accepted if it is correct', async () => {
    const workload = banking(() => new Bank());
    const report = await simulate({ engine: raft, workload, seeds: [1, 8], seconds: 5 });
    expect(report.explanation).toBe('');
    expect(simulateEngine({ engine: raft, workload, seeds: [1, 8], ticks: 400 }).explanation).toBe('');
  }, 60_000);

  it('is refused if its snapshot is incomplete, with a reduced script that repeats the failure', async () => {
    const subject = { engine: raft, workload: banking(() => new ForgetfulBank()) };
    const { failure, explanation } = await simulate({ ...subject, seeds: [1, 50] });
    expect(failure?.finding?.rule).toBe('equal states');
    expect(failure?.script.faults.length).toBeLessThanOrEqual(3);
    expect(explanation).toContain('violates a rule after');
    const again = await simulate({ ...subject, script: JSON.stringify(failure?.script) });
    expect(again.failure?.traceHash).toBe(failure?.traceHash);
    expect(again.explanation).toBe(explanation);
  }, 60_000);

  it('is also refused by an engine-only simulation if its snapshot is incomplete', () => {
    const workload = banking(() => new ForgetfulBank());
    const { failure } = simulateEngine({ engine: raft, workload, seeds: [1, 50], ticks: 400 });
    expect(failure?.finding?.invariant).toBe('equal states');
    expect(failure?.script.steps.length).toBeLessThanOrEqual(3);
    if (failure === undefined) return;
    expect(runScript(failure.script, { engine: raft, workload }).traceHash).toBe(failure.traceHash);
  }, 60_000);

  it('is refused if it is not deterministic', async () => {
    const workload = banking(() => new UnstableBank());
    const { failure } = await simulate({ engine: raft, workload, seeds: [1, 20], shrinks: false });
    expect(failure?.finding?.rule).toBe('equal states');
  }, 60_000);

  it('is checked by the workload after every command', async () => {
    const workload = {
      ...banking(() => new Bank()),
      check: ({ refusals }: Bank) => (refusals > 3 ? 'too many refusals' : undefined),
    };
    const { failure } = await simulate({ engine: raft, workload, seeds: [1, 20] });
    expect(failure?.finding).toMatchObject({
      rule: 'user check',
      message: expect.stringContaining('too many refusals'),
    });
  }, 60_000);

  it('can only be simulated with a valid range of seeds or a valid script', async () => {
    const subject = { engine: raft, workload: banking(() => new Bank()) };
    await expect(simulate({ ...subject, seeds: [2, 1] })).rejects.toThrow(/below the first/);
    await expect(simulate({ ...subject, script: '{}' })).rejects.toThrow(/not a runtime simulation script/);
  });
});
