/** State machines and queries that violate their contract. */
import { StorageFullError } from '@synod/core';
import { describe, expect, it, vi } from 'vitest';
import { add, Counter } from './counter.js';
import { settled } from './scripted-engine.js';
import { openSolo } from './single-node.js';

describe('a command on which the state machine throws', () => {
  it('stops the replica with an error that names the entry and the remedies', async () => {
    const counter = new Counter();
    const { apply } = counter;
    counter.apply = (index, command) => {
      if (command[0] === 13) throw new Error('division by zero');
      return apply.call(counter, index, command);
    };
    const { node, events } = await openSolo({ counter });
    await node.propose(add(1));
    const message =
      /apply\(\) threw on the command at index 2 \(term 1, 1 bytes\): division by zero.*Fix apply\(\) and restart all nodes/s;
    await expect(node.propose(add(13))).rejects.toMatchObject({
      code: 'REPLICA_FAILED',
      effect: 'unknown',
      message: expect.stringMatching(message),
      cause: { code: 'STATE_MACHINE_FAILED', method: 'apply', at: { index: 2, term: 1 } },
    });
    await expect(node.failed).rejects.toThrow(message);
    expect(node.status()).toMatchObject({
      state: 'failed',
      appliedIndex: 1,
      applied: undefined,
      explanation: expect.stringMatching(message),
    });
    expect(events.at(-1)?.event).toMatchObject({ type: 'failed', reason: expect.stringMatching(message) });
  });
});

describe('a failing snapshot() of the state machine', () => {
  it('is reported and retried; after too many entries writes are refused until a snapshot succeeds', async () => {
    const counter = new Counter();
    const { snapshot } = counter;
    let isFull = false;
    counter.snapshot = () => {
      if (isFull) throw new StorageFullError('the temporary file');
      return snapshot.call(counter);
    };
    const {
      node,
      engine,
      events,
      tick,
      counter: state,
    } = await openSolo({
      counter,
      snapshotEntries: 2,
    });
    isFull = true;
    for (let count = 0; count < 20; count++) await node.propose(add(1));
    await settled();
    const failures = events.filter(({ event }) => event.type === 'snapshotFailed');
    expect(failures.map(({ event }) => event)).toMatchObject([
      { at: { index: 2, term: 1 }, reason: expect.stringContaining('the disk is full') },
    ]);
    expect(node.status()).toMatchObject({
      state: 'running',
      explanation: expect.stringContaining('the log grows because the last snapshot failed'),
    });
    expect(await node.propose(add(1)).catch((error: unknown) => error)).toMatchObject({
      code: 'OVERLOADED',
      effect: 'none',
      message: expect.stringContaining('the disk is full'),
    });
    expect(await node.read(() => state.total)).toBe(20);

    // A follower may wait for the snapshot: so the first attempt after a failure comes soon.
    isFull = false;
    await tick(12);
    await settled(6);
    expect(engine.inputsOf('snapshotSaved').map(({ meta }) => meta.index)).toEqual([20]);
    await node.propose(add(1));
    expect(node.status().explanation).toBe('nothing is pending');
  });

  it('is not an uncaught error if the disk is full', async () => {
    const counter = new Counter();
    const { node, storage, tick } = await openSolo({ counter });
    await node.propose(add(1));
    counter.snapshot = () => {
      throw new Error('ENOSPC');
    };
    Object.assign(storage, { space: { isFull: true, retry: () => Promise.resolve() } });
    await tick(3);
    expect(node.status().state).toBe('running');
    await node.stop();
  });

  it('with a result of a wrong type is rejected when the node is opened', async () => {
    const counter = Object.assign(new Counter(), { snapshot: () => JSON.parse('"text"') });
    await expect(openSolo({ counter })).rejects.toThrow(/snapshot\(\) returned text/);
  });
});

describe('a state machine that calls its replica', () => {
  it('can propose and read: both happen after the current command', async () => {
    const counter = new Counter();
    const { node } = await openSolo({ counter });
    const { apply } = counter;
    const calls: Promise<unknown>[] = [];
    counter.apply = (index, command) => {
      counter.total += 100;
      if (command[0] === 1) {
        calls.push(
          node.propose(add(2)).then(({ result }) => result.total),
          node.read(() => counter.total),
          node.readBounded(() => counter.total, { stalenessMsMax: 1_000_000 }).then(({ value }) => value),
        );
        expect(node.status().applied).toBeUndefined();
      }
      counter.total -= 100;
      return apply.call(counter, index, command);
    };
    await node.propose(add(0));
    await node.read(() => 0);
    await node.propose(add(1));
    const [proposed, read, bounded] = await Promise.all(calls);
    expect(proposed).toBe(3);
    expect([1, 3]).toContain(read);
    expect([1, 3]).toContain(bounded);
  });

  it('can close it: no further command is applied, and no snapshot is stored', async () => {
    const counter = new Counter();
    const { node, engine } = await openSolo({ counter, snapshotEntries: 1 });
    const { apply, snapshot } = counter;
    counter.apply = (index, command) => {
      void node.stop();
      return apply.call(counter, index, command);
    };
    const ended = await Promise.allSettled([node.propose(add(1)), node.propose(add(1))]);
    expect(ended).toMatchObject([{ reason: { effect: 'unknown' } }, { reason: { effect: 'unknown' } }]);
    expect(counter.commands).toBe(1);

    const other = await openSolo({ snapshotEntries: 1 });
    other.counter.snapshot = () => {
      void other.node.stop();
      return snapshot.call(other.counter);
    };
    await other.node.propose(add(1)).catch(() => undefined);
    await settled(6);
    expect(other.events.map(({ event }) => event.type)).toContain('snapshotAbandoned');
    expect([...engine.inputsOf('snapshotSaved'), ...other.engine.inputsOf('snapshotSaved')]).toEqual([]);
  });
});

describe('the bytes of a command', () => {
  it('are copied, so that proposer and state machine can reuse them', async () => {
    const counter = new Counter();
    const { apply } = counter;
    counter.apply = (index, command) => {
      const count = apply.call(counter, index, command);
      command.fill(99);
      return count;
    };
    const { node, storage } = await openSolo({ counter });
    const buffer = Buffer.from([5]);
    const proposed = node.propose(buffer);
    buffer.fill(77);
    expect((await proposed).result.total).toBe(5);
    expect(
      storage
        .reopen()
        .recover()
        .entries.map(({ data }) => [...data]),
    ).toEqual([[5]]);
  });
});

describe('a query', () => {
  it('that continues after it has returned is rejected, and the replica continues', async () => {
    const { node, counter } = await openSolo();
    const queries: readonly (() => unknown)[] = [
      async () => counter.total,
      () => Promise.reject(new Error('late')),
      () => new Map([[1, counter]]).values(),
      function* () {
        yield counter.total;
      },
    ];
    for (const query of queries) {
      const refusal = {
        code: 'INVALID_ARGUMENT',
        message: expect.stringContaining('must read the state machine synchronously'),
      };
      await expect(node.read(query)).rejects.toMatchObject(refusal);
      const bounded = node.readBounded(query, { stalenessMsMax: Number.POSITIVE_INFINITY });
      await expect(bounded).rejects.toMatchObject(refusal);
    }
    await expect(node.read(() => JSON.parse('{'))).rejects.toThrow(/JSON/);
    expect(await node.read(() => counter.total)).toBe(0);
  });
});

describe('a listener of a replica that rejects', () => {
  it('causes one warning and no unhandled rejection', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const { node } = await openSolo();
    node.onProgress((): unknown => Promise.reject(new Error('late')));
    await node.propose(add(1));
    await settled();
    expect(warn).toHaveBeenCalledOnce();
    warn.mockRestore();
  });
});
