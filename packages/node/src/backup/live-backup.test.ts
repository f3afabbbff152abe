import { expect, it, onTestFinished } from 'vitest';
import { add, Counter } from '../../test/counter.js';
import { settled } from '../../test/scripted-engine.js';
import { openSolo } from '../../test/single-node.js';
import { backupBytes } from './backup-format.js';
import { takeBackup } from './live-backup.js';

it('waits for a command that was committed before it began, however recent the last read was', async () => {
  const { node, engine } = await openSolo({ actsAlone: false });
  onTestFinished(() => node.stop());
  const read = node.read(() => undefined);
  await settled();
  engine.emit({ reads: [{ context: 1, index: 0 }] });
  node.campaign();
  await read;

  // The leader has acknowledged a command, of which this node learns only when it asks.
  const backup = takeBackup(node);
  await settled();
  engine.emit({
    reads: [{ context: 2, index: 1 }],
    committed: [{ index: 1, term: 1, kind: 'command', data: add(1) }],
  });
  node.campaign();
  expect((await backup).header.index).toBe(1);
});

it.each([false, true])(
  'refuses a piece that is not bytes (hasLazySnapshots: %s)',
  async (hasLazySnapshots) => {
    const counter = Object.assign(new Counter(), { hasLazySnapshots });
    const { node } = await openSolo({ counter });
    onTestFinished(() => node.stop());
    await node.propose(add(1));
    for (const piece of ['text', new ArrayBuffer(4)]) {
      Object.assign(counter, { snapshot: () => [piece] });
      const bytes = takeBackup(node).then((backup) => [...backupBytes(backup)]);
      await expect(bytes).rejects.toThrow("a piece of the state machine's snapshot");
    }
  },
);

it('keeps the state of its moment, although the machine changes its pieces later', async () => {
  const counter = new Counter();
  const { node } = await openSolo({ counter });
  onTestFinished(() => node.stop());
  await node.propose(add(1));
  const piece = Uint8Array.of(1);
  Object.assign(counter, { snapshot: () => [piece] });
  const { content } = await takeBackup(node);
  piece.fill(2);
  expect([...content]).toEqual([Uint8Array.of(1)]);
});
