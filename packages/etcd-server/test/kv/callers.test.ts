/** Unusual arguments and listeners. */
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { encodeDeleteRange, encodePut, KvStateMachine, prefixRangeEnd } from '../../src/kv/index.js';

it('keys and values can be arrays of another realm', () => {
  const bytes: Uint8Array = runInNewContext('Uint8Array.of(97)');
  const machine = new KvStateMachine();
  machine.apply(1, encodePut({ key: bytes, value: bytes }));
  expect(machine.get(bytes)?.value).toEqual(Uint8Array.of(97));
});

it('an error listener that rejects causes no unhandled rejection', async () => {
  let calls = 0;
  const reject = (): unknown => Promise.reject(new Error(`call ${++calls}`));
  const machine = new KvStateMachine({ onListenerError: reject });
  machine.subscribe({ onChange: reject });
  machine.apply(1, encodePut({ key: 'a', value: '' }));
  await expect.poll(() => calls).toBe(2);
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

it('a request can be an operation of another type', () => {
  const request = { key: 'a', value: 'b' };
  const operation = { type: 'range', ...request };
  for (const encode of [encodePut, encodeDeleteRange]) expect(encode(operation)).toEqual(encode(request));
});
