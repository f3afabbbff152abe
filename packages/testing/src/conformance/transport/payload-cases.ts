/** Cases about payloads: integrity, sender and group, and limits of the send queues. */
import { assert } from '../contract-check.js';
import {
  assertBytes,
  casesOf,
  type TransportCase,
  type TransportTrial,
  type TransportUnderTest,
} from './transport-trial.js';

const groupIdMax = 2 ** 32 - 1;
const kibibyte = 1024;

/** Returns the cases about payloads. */
export function payloadCases(underTest: TransportUnderTest): readonly TransportCase[] {
  return casesOf(underTest, {
    'delivers payloads unchanged, with sender and group, in both directions and lanes': async (trial) => {
      const [a, b] = await trial.startPair();
      for (const [from, to] of [
        [a, b],
        [b, a],
      ] as const) {
        for (const group of [0, 1, 127, 128, groupIdMax]) {
          for (const lane of ['protocol', 'snapshot'] as const) {
            const payload = pattern(group % 1000);
            const recorded = await trial.deliver(from, to, group, payload, lane);
            assertBytes(recorded.bytes, payload, `the payload of ${payload.length} bytes arrives unchanged`);
          }
        }
      }
    },

    'delivers an empty payload, and one of 64 KiB': async (trial) => {
      const [a, b] = await trial.startPair();
      for (const [group, bytes] of [0, 64 * kibibyte].entries()) {
        const payload = pattern(bytes);
        assertBytes(
          (await trial.deliver(a, b, group, payload)).bytes,
          payload,
          `${bytes} bytes arrive unchanged`,
        );
      }
    },

    'copies a payload before send() returns, even if it is a part of a larger array': async (trial) => {
      const [a, b] = await trial.startPair();
      const whole = pattern(300);
      const part = whole.subarray(100, 200);
      const expected = new Uint8Array(part);
      a.send('b', 0, part);
      whole.fill(0xee);
      await trial.until(() => b.payloads.length > 0 || !a.transport.connected().includes('b'), 'it arrives');
      const [recorded] = b.payloads;
      if (recorded !== undefined)
        assertBytes(recorded.bytes, expected, 'later changes of the array have no effect');
    },

    'delivers only payloads that were sent': async (trial) => {
      const [a, b] = await trial.startPair();
      for (let sent = 0; sent < 1000; sent++) a.send('b', sent, pattern(sent % 257));
      await trial.deliver(a, b, 5000, pattern(1));
      await trial.quiet();
      for (const { group, bytes } of b.payloads) {
        assert(
          group < 1000 || group === 5000,
          `group ${group} receives a payload only if one was sent to it`,
        );
        assertBytes(
          bytes,
          pattern(group === 5000 ? 1 : group % 257),
          `group ${group} receives the payload that was sent to it`,
        );
      }
    },

    'drops payloads for an empty id, its own id and unknown ids': async (trial) => {
      const a = await trial.start('a');
      for (const to of ['a', 'b', 'nobody'])
        assert(!a.send(to, 0, Uint8Array.of(1)), `the payload for ${to} is dropped`);
      await trial.quiet();
      assert(a.payloads.length === 0, 'no payload is returned to the sender');
    },

    'limits the bytes of a lane, drops further payloads, and still delivers the other lane': hasBounds,

    'allows calls of send() and close() from within callbacks': allowsCallsFromCallbacks,
  });
}

async function hasBounds(trial: TransportTrial): Promise<void> {
  const [a, b] = await trial.startPair();
  const payload = new Uint8Array(256 * kibibyte);
  let sent = 0;
  // All sends are in one turn of the event loop, so nothing can leave the queue. A lane that accepts 4 GiB counts as
  // unlimited.
  while (a.send('b', 7, payload, 'snapshot')) {
    sent++;
    assert(sent < 16_384, 'the snapshot lane has a limit');
  }
  assert(
    a.send('b', 8, Uint8Array.of(1), 'protocol'),
    'a full snapshot lane does not block the protocol lane',
  );
  await trial.until(() => b.payloads.some(({ group }) => group === 8), 'the protocol payload arrives');
  await trial.deliver(a, b, 9, Uint8Array.of(1), 'snapshot');
  assert(sent > 0, 'the lane accepts a payload');
}

async function allowsCallsFromCallbacks(trial: TransportTrial): Promise<void> {
  const [a, b] = await trial.startPair();
  b.onArrival = ({ group, bytes }) => b.send('a', group + 1, bytes);
  a.send('b', 1, Uint8Array.of(5));
  await trial.until(() => a.payloads.length > 0, 'the answer arrives');
  let closing: Promise<void> | undefined;
  b.onArrival = () => {
    closing ??= b.close();
  };
  a.send('b', 3, Uint8Array.of(6));
  await trial.until(() => !a.transport.connected().includes('b'), 'a is notified that b is down');
  await closing;
}

/** Returns bytes that depend on length and position. */
function pattern(length: number): Uint8Array {
  return Uint8Array.from({ length }, (_, position) => (position * 31 + length * 7) & 0xff);
}
