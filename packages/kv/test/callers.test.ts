/** Unusual arguments and listeners. */
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { encodePut, KvStateMachine } from '../src/index.js';

it('keys and values can be arrays of another realm', () => {
  const bytes: Uint8Array = runInNewContext('Uint8Array.of(97)');
  const machine = new KvStateMachine();
  machine.apply(1, encodePut({ key: bytes, value: bytes }));
  expect(machine.get(bytes)?.value).toEqual(Uint8Array.of(97));
});

it('an error listener that rejects causes no unhandled rejection', async () => {
  let calls = 0;
  const reject = (): unknown => Promise.reject(new Error(`call ${++calls}`));
  new KvStateMachine({ onChange: reject, onListenerError: reject }).apply(
    1,
    encodePut({ key: 'a', value: '' }),
  );
  await expect.poll(() => calls).toBe(2);
});
