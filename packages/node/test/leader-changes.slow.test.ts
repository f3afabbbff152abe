/** Follows the docstrings of `retry` and `whileLeading` while the leader changes. */
import { describe, expect, it } from 'vitest';
import { AddressedNodes } from './addressed-nodes.js';
import { add } from './counter.js';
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
