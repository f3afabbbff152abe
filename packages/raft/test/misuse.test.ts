/** Likely mistakes of callers without TypeScript: the error says what to pass instead. */
import { DurableState } from '@synod/core';
import { expect, it } from 'vitest';
import { createRaftEngine, raftMessageCodec } from '../src/index.js';

const refusal = (text: string) =>
  expect.objectContaining({ code: 'INVALID_ARGUMENT', message: expect.stringContaining(text) });

it('the codec asks for a writer and a reader', () => {
  expect(() => raftMessageCodec.encode({ type: 'heartbeat' } as never, undefined as never)).toThrow(
    refusal('ByteWriter'),
  );
  expect(() => raftMessageCodec.decode(Uint8Array.of(1) as never, 'a', 'b')).toThrow(
    refusal('new ByteReader(bytes)'),
  );
});

it('refuses a DurableState in place of what it recovers', () => {
  const recovered = new DurableState() as never;
  expect(() => createRaftEngine({ id: 'a', members: ['a'], recovered })).toThrow(refusal('state.recover()'));
});
