/** Cases about invalid arguments and failing handlers. */
import { isSynodError } from '@synod/core';
import { assert } from '../contract-check.js';
import {
  casesOf,
  type RecordingNode,
  type TransportCase,
  type TransportUnderTest,
} from './transport-trial.js';

/** Returns the cases about misuse by the caller. */
export function misuseCases(underTest: TransportUnderTest): readonly TransportCase[] {
  return casesOf(underTest, {
    'throws for payloads that are not bytes and for invalid lanes and groups, before it queues anything':
      async (trial) => {
        const [a, b] = await trial.startPair();
        a.send('b', 1, Uint8Array.of(1));
        for (const payload of ['text', new ArrayBuffer(2), new DataView(new ArrayBuffer(2)), [1], 7, null])
          assertRefusal(a, 'INVALID_ARGUMENT', { payload }, 'a payload that is not a Uint8Array is rejected');
        for (const lane of ['calls', 7, null])
          assertRefusal(a, 'INVALID_ARGUMENT', { lane }, 'an invalid lane is rejected');
        for (const group of [-1, 0.5, 2 ** 32, Number.NaN, '1', undefined])
          assertRefusal(a, 'INVALID_ARGUMENT', { group }, 'an invalid group is rejected');
        await trial.deliver(a, b, 2, Uint8Array.of(2));
        assert(
          b.payloads.every(({ group, bytes }) => bytes.length === 1 && bytes[0] === group),
          'payloads sent before and after arrive unchanged',
        );
        assert(!b.recorded.some((each) => each.startsWith('down')), 'the connection stays up');
      },

    'delivers a payload of the maximum length, and throws TOO_LARGE for a longer one': async (trial) => {
      const [a, b] = await trial.startPair();
      const { payloadBytesMax } = a.transport;
      assert(payloadBytesMax > 0, 'payloadBytesMax is above 0');
      // Skip transports without a limit: they refuse no payload as too large.
      if (payloadBytesMax > 2 ** 28) return;
      assertRefusal(
        a,
        'TOO_LARGE',
        { payload: new Uint8Array(payloadBytesMax + 1) },
        'a payload above payloadBytesMax is rejected',
      );
      const { bytes } = await trial.deliver(a, b, 2 ** 32 - 1, new Uint8Array(payloadBytesMax));
      assert(bytes.length === payloadBytesMax, 'the longest payload arrives completely');
    },

    'continues if functions of its handler throw': async (trial) => {
      const fail = (node: RecordingNode): void => {
        node.fails = true;
      };
      const a = await trial.start('a', fail);
      const b = await trial.start('b', fail);
      await trial.untilConnected(a, b);
      await trial.deliver(a, b, 1, Uint8Array.of(1));
      await trial.deliver(a, b, 2, Uint8Array.of(2));
      await b.close();
      await trial.until(
        () => a.recorded.some((each) => each.startsWith('down')),
        'a is notified that b is down',
      );
    },

    'does not connect a node if admit() throws, and continues': async (trial) => {
      const a = await trial.start('a');
      const b = await trial.start('b', (node) => {
        const answers = [
          () => Promise.reject(new Error('admit failed')),
          () => {
            throw new Error('admit failed');
          },
          () => Promise.resolve(Object(true)),
          () => Object({}),
        ];
        let asked = 0;
        node.decide = () => (answers[asked++ % answers.length] ?? (() => Promise.resolve(undefined)))();
      });
      await trial.until(() => b.hellos.length > 0, 'admit() of b is called for a');
      await trial.quiet();
      assert(a.transport.connected().length === 0, 'a is not connected');
      assert(b.transport.connected().length === 0, 'b is not connected');
    },
  });
}

function assertRefusal(
  from: RecordingNode,
  code: string,
  given: { readonly payload?: unknown; readonly lane?: unknown; readonly group?: unknown },
  what: string,
): void {
  const { payload = Uint8Array.of(9), lane = 'protocol' } = given;
  const group: unknown = 'group' in given ? given.group : 9;
  let thrown: unknown;
  try {
    // Call `send` without type checks, as a JavaScript caller would.
    Reflect.apply(from.transport.send, from.transport, ['b', group, payload, lane]);
  } catch (error) {
    thrown = error;
  }
  assert(isSynodError(thrown) && thrown.code === code, `${what} with an error of the code ${code}`);
}
