/** Follows the docstrings of `retry`, `whileLeading` and `OutcomeUnknownError` while the leader changes. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { AddressedNodes } from './addressed-nodes.js';
import { add, Counter } from './counter.js';
import { engineNames } from './engines.js';

const ids = ['a', 'b', 'c'];

describe.each(engineNames)('with %s', (engine) => {
  async function ledByA(): Promise<AddressedNodes> {
    const nodes = new AddressedNodes(engine);
    await nodes.found(ids);
    await nodes.ended(nodes.node('a').members.transferLeadership('a'));
    await nodes.pass(300);
    return nodes;
  }

  it('a retried function whose last step is its only write takes effect once, although the leader crashes', async () => {
    const nodes = await ledByA();
    const node = nodes.node('b');
    let attempts = 0;
    const attempt = async (timeoutMs: number) => {
      if (++attempts === 1) nodes.crash('a');
      await node.read(() => undefined, { timeoutMs });
      return await node.submit(add(1), { timeoutMs });
    };
    await nodes.ended(node.retry(attempt));
    expect(attempts).toBeGreaterThan(1);
    expect(await nodes.write('c')).toBe(3);
  });

  it('a command that expects a version takes effect once, if it is repeated after a lost answer and an election', async () => {
    const nodes = await ledByA();
    // The version of the counter is its number of commands. A second byte holds the version that a command expects.
    const { apply } = Counter.prototype;
    const spy = vi.spyOn(Counter.prototype, 'apply');
    onTestFinished(() => spy.mockRestore());
    spy.mockImplementation(function (this: Counter, index, command) {
      const [, expected = this.commands] = command;
      if (expected !== this.commands) return { total: this.total, commands: this.commands };
      return apply.call(this, index, command);
    });
    const command = Uint8Array.of(10, 1);
    nodes.isMute = (id) => id !== 'a';
    const outcome = nodes.node('a').propose(command, { timeoutMs: 100 });
    expect(await nodes.ended(outcome.catch((error: unknown) => error))).toMatchObject({
      code: 'OUTCOME_UNKNOWN',
    });

    nodes.crash('a');
    nodes.isMute = () => false;
    expect(await nodes.write('b')).toBe(12);
    await nodes.eventually(() => nodes.node('b').submit(command));
    expect(await nodes.write('c')).toBe(13);
  });

  it('tokens from the log order the tasks of leaders, after a partition and after a restart', async () => {
    const nodes = await ledByA();
    const tokens: number[] = [];
    const runTask = (id: string) => {
      const node = nodes.node(id);
      node.whileLeading(() => void node.propose(add(1)).then(({ index }) => tokens.push(index)));
    };
    for (const id of ids) runTask(id);
    await nodes.until(() => tokens.length === 1);
    nodes.isMute = (id) => id === 'a';
    await nodes.until(() => tokens.length === 2);

    for (const id of ids) nodes.crash(id);
    nodes.isMute = () => false;
    for (const id of ids) nodes.launch(id, 'none', []);
    for (const id of ids) await nodes.ready(id);
    for (const id of ids) runTask(id);
    await nodes.until(() => tokens.length === 3);
    const [first = 0, second = 0, third = 0] = tokens;
    expect(second).toBeGreaterThan(first);
    expect(third).toBeGreaterThan(second);
  });
});
