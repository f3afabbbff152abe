/** When both nodes open connections at the same time, exactly one remains, and both sides agree on it. */
import { afterEach, describe, expect, it } from 'vitest';
import { RawPeer } from './raw-peer.js';
import { bytesOf, closeNodes, startNode, type TestNode, urlOf } from './test-node.js';

afterEach(closeNodes);

/** Each takes about ten milliseconds. */
const rounds = Number(process.env.SYNOD_OPEN_ROUNDS ?? 100);

/** Each side reported one more connect than disconnects. */
function expectOne({ transport, recorder }: TestNode, peer: string): void {
  expect(transport.connected()).toEqual([peer]);
  const ups = recorder.all('peerUp').length;
  const downs = recorder.all('peerDown').length;
  expect(ups - downs).toBe(1);
}

describe('two nodes that open at the same time', () => {
  it(`end with exactly one connection, ${rounds} times`, async () => {
    const limits = { handshakeBurstPerAddress: 100_000, handshakeBurst: 100_000 };
    const reconnect = { baseMs: 1, delayMsMax: 2 };
    const a = await startNode('a', { limits, reconnect });
    const b = await startNode('b', { limits, reconnect });
    const toA = { a: urlOf(a) };
    const toB = { b: urlOf(b) };
    for (let round = 0; round < rounds; round++) {
      // Both change their peers in one turn, so each knows the other when the first frame arrives.
      if (round % 2 === 0) a.transport.updatePeers(toB);
      b.transport.updatePeers(toA);
      if (round % 2 === 1) a.transport.updatePeers(toB);
      await a.recorder.until(() => a.transport.connected().length === 1);
      await b.recorder.until(() => b.transport.connected().length === 1);
      const opened = b.recorder.events('up').length;
      expectOne(a, 'b');
      expectOne(b, 'a');
      const before = [a, b].map(({ recorder }) => recorder.payloads.length);
      expect(a.transport.send('b', bytesOf(`${round}`)) && b.transport.send('a', bytesOf(`${round}`))).toBe(
        true,
      );
      await a.recorder.until(() => a.recorder.payloads.length > (before[0] ?? 0));
      await b.recorder.until(() => b.recorder.payloads.length > (before[1] ?? 0));
      expect(b.recorder.events('up').length).toBe(opened);
      a.transport.updatePeers({});
      b.transport.updatePeers({});
      a.recorder.calls.length = 0;
      b.recorder.calls.length = 0;
    }
  }, 60_000);

  it('and have a connection of an earlier start keep only the newest, whichever arrives first', async () => {
    const b = await startNode('b', { peers: { a: 'ws://127.0.0.1:1' } });
    for (let round = 0; round < 20; round++) {
      const both = await Promise.all([RawPeer.connect(urlOf(b)), RawPeer.connect(urlOf(b))]);
      await Promise.allSettled(both.map((one) => one.completeHandshake()));
      await b.recorder.until(() => b.transport.connected().length === 1);
      const ended = await Promise.race(both.map((one, at) => one.closed.then(() => at)));
      const left = both[1 - ended];
      left?.socket.close();
      await b.recorder.until(() => b.transport.connected().length === 0);
    }
    const ups = b.recorder.all('peerUp').length;
    expect(b.recorder.all('peerDown')).toHaveLength(ups);
  });
});
