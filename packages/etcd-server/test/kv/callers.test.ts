/** Unusual arguments and listeners. */
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { encodeTransaction, KvStateMachine, prefixRangeEnd, readResponse } from '../../src/kv/index.js';
import { encodeCompact, encodePut } from './support/encoders.js';

it('keys and values can be arrays of another realm', () => {
  const bytes: Uint8Array = runInNewContext('Uint8Array.of(97)');
  const machine = new KvStateMachine();
  machine.apply(1, encodePut({ key: bytes, value: bytes }));
  expect(machine.get(bytes)?.value).toEqual(Uint8Array.of(97));
});

it('a listener that rejects causes no unhandled rejection', async () => {
  let calls = 0;
  const reject = (): unknown => Promise.reject(new Error(`call ${++calls}`));
  const machine = new KvStateMachine();
  machine.subscribe({ onChange: reject });
  machine.apply(1, encodePut({ key: 'a', value: '' }));
  await expect.poll(() => calls).toBe(1);
});

it('a Buffer is neither modified nor kept', () => {
  const prefix = Buffer.from('a');
  expect([prefixRangeEnd(prefix), prefix.toString()]).toEqual([Uint8Array.of(98), 'a']);
  const machine = new KvStateMachine();
  const command = Buffer.from(encodePut({ key: 'a', value: 'b' }));
  machine.apply(1, command);
  command.fill(0);
  expect(machine.get('a')).toMatchObject({ key: Uint8Array.of(97), value: Uint8Array.of(98) });
});

it('decoding the result of another kind of command fails', () => {
  const asPut = (command: Uint8Array) => () => readResponse(new KvStateMachine().apply(1, command), 'put');
  const read = { type: 'range', key: 'a' } as const;
  expect(asPut(encodeCompact(1))).toThrow(/must be that of a transaction/);
  expect(asPut(encodeTransaction({ success: [read, read] }))).toThrow(/one response of this type/);
  expect(asPut(encodeTransaction({ success: [read] }))).toThrow(/one response of this type/);
  expect(asPut(encodeCompact(9))).toThrow(
    expect.objectContaining({ code: 'FUTURE_REVISION', effect: 'none' }),
  );
});
