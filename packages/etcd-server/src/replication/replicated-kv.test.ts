import type { InternalNode } from '@synod/node/internal';
import { expect, it, onTestFinished } from 'vitest';
import { encodePut } from '../../test/kv/support/encoders.js';
import { type KvResult, KvStateMachine } from '../kv/index.js';
import { ReplicatedKv } from './replicated-kv.js';

it('ends a write that a snapshot contains long before its deadline, and keeps one that follows the snapshot', async () => {
  const submitted: Uint8Array[] = [];
  let appliedIndex = 0;
  // A follower whose leader commits every command at once.
  const node = {
    hasCaughtUp: true,
    platform: { clock: { now: () => 0 }, random: { uint48: () => 1 } },
    get appliedIndex() {
      return appliedIndex;
    },
    stayAwake: () => {},
    repeat: (attempt: (timeoutMs: number) => Promise<unknown>) => attempt(5000),
    submit: async (command: Uint8Array) => submitted.push(command),
  } as unknown as InternalNode<KvResult>;
  const leader = new KvStateMachine();
  const follower = new KvStateMachine();
  const apply = (machine: KvStateMachine, index: number) =>
    machine.apply(index, submitted[index - 1] ?? new Uint8Array());
  const kv = new ReplicatedKv(node, follower, 5000);
  onTestFinished(() => kv.close());
  const [contained, following] = ['a', 'b'].map((key) => kv.write(() => encodePut({ key, value: '' })));

  apply(leader, 1);
  const restore = follower.restore();
  for (const chunk of leader.snapshot()) restore.write(chunk);
  restore.finish();
  appliedIndex = 1;
  await new Promise(setImmediate);
  kv.tick(100);
  await expect(contained).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN', effect: 'unknown' });

  apply(follower, 2);
  await expect(following).resolves.toMatchObject({ type: 'transaction' });
});
