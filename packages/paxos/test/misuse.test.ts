/** Likely mistakes of callers without TypeScript: the error says what to pass instead. */
import { DurableState } from '@synod/core';
import { expect, it } from 'vitest';
import {
  createMultiPaxosEngine,
  multiPaxosMessageCodec,
  SingleDecreePaxos,
  singleDecreeMessageCodec,
} from '../src/index.js';

const refusal = (text: string) =>
  expect.objectContaining({ code: 'INVALID_ARGUMENT', message: expect.stringContaining(text) });

it.each([multiPaxosMessageCodec, singleDecreeMessageCodec])(
  'codec %# asks for a writer and a reader',
  (codec) => {
    expect(() => codec.encode({ type: 'prepare' } as never, undefined as never)).toThrow(
      refusal('ByteWriter'),
    );
    expect(() => codec.decode(Uint8Array.of(1) as never, 'a', 'b')).toThrow(refusal('new ByteReader(bytes)'));
  },
);

it('refuses a DurableState in place of what it recovers', () => {
  const recovered = new DurableState() as never;
  expect(() => createMultiPaxosEngine({ id: 'a', members: ['a'], recovered })).toThrow(
    refusal('state.recover()'),
  );
});

it('refuses a save in place of its record', () => {
  const node = new SingleDecreePaxos({ id: 'a', members: ['a'] });
  node.step({ type: 'propose', value: Uint8Array.of(1) });
  const recovered = node.takeEffects()?.save as never;
  expect(() => new SingleDecreePaxos({ id: 'a', members: ['a'], recovered })).toThrow(refusal('save.record'));
});
