/** A report with more votes than the codec accepts in one message. */
import { expect, it } from 'vitest';
import { createMultiPaxosEngine } from '../src/index.js';
import { itemsMax } from '../src/multi-paxos/messages.js';
import { ballots, value } from './lone-node.js';

it('a report is split after itemsMax votes, although more bytes would fit', { timeout: 120_000 }, () => {
  const bytesMax = 2 ** 30;
  const members = ['n1', 'n2', 'n3'];
  const engine = createMultiPaxosEngine({
    id: 'n1',
    members,
    acceptBytesMax: bytesMax,
    saveBytesMax: bytesMax,
  });
  const common = { from: 'n2', to: 'n1', ballot: ballots.oldest };
  const { term, kind, data } = value(1, common.ballot);
  const all = Array.from({ length: itemsMax + 1 }, (_, position) => ({
    index: position + 1,
    term,
    kind,
    data,
  }));
  // The first slot is decided, because the last one would otherwise be too far ahead.
  for (const entries of [all.slice(0, 1), all.slice(1)])
    engine.step({ type: 'receive', message: { type: 'accept', entries, decided: 1, ...common } });
  const save = engine.takeEffects()?.save;
  if (save !== undefined) engine.step({ type: 'saved', receipt: save.receipt });
  engine.step({ type: 'receive', message: { type: 'prepare', slot: 1, transferBallot: 0, ...common } });
  const promise = engine.takeEffects()?.send.find((message) => message.type === 'promise');
  expect(promise?.votes.length).toBe(itemsMax);
  expect(promise?.next).toBe(itemsMax + 1);
});
