/** Cases about disconnecting, reconnecting and closing. */
import { isSynodError } from '@synod/core';
import { assert } from '../contract-check.js';
import {
  casesOf,
  incarnationOf,
  RecordingNode,
  type TransportCase,
  type TransportUnderTest,
} from './transport-trial.js';

/** Returns the cases about connections. */
export function connectionCases(underTest: TransportUnderTest): readonly TransportCase[] {
  return casesOf(underTest, {
    'reports a closed node once, and drops payloads for it': async (trial) => {
      const [a, b] = await trial.startPair();
      await b.close();
      await trial.until(() => a.recorded.includes('down b'), 'a is notified that b is down');
      assert(!a.transport.connected().includes('b'), 'a closed node is not connected');
      assert(!a.send('b', 0, Uint8Array.of(1)), 'payloads for a closed node are dropped');
      await trial.quiet();
      assert(a.recorded.filter((each) => each === 'down b').length === 1, 'a is notified once');
    },

    'reconnects to a node that returns, after a new admission': async (trial) => {
      const [a, first] = await trial.startPair();
      await first.close();
      await trial.until(() => a.recorded.includes('down b'), 'a is notified that b is down');
      const asked = a.hellos.length;
      const second = await trial.start('b');
      await trial.untilConnected(a, second);
      assert(a.hellos.length > asked, 'admit() of a is called for b again');
      await trial.deliver(a, second, 1, Uint8Array.of(1));
      await trial.deliver(second, a, 2, Uint8Array.of(2));
    },

    'connects every pair of five nodes once': async (trial) => {
      const nodes: RecordingNode[] = [];
      for (const id of ['e', 'a', 'd', 'b', 'c']) nodes.push(await trial.start(id));
      for (const left of nodes)
        for (const right of nodes) if (left.id < right.id) await trial.untilConnected(left, right);
      for (const node of nodes) {
        const peers = [...node.transport.connected()];
        assert(
          new Set(peers).size === peers.length && peers.length === 4,
          `${node.id} is connected to four peers`,
        );
        assert(!peers.includes(node.id), `${node.id} is not connected to itself`);
      }
    },

    'calls no callback after close(), which can be called twice, and sends nothing': async (trial) => {
      const [a, b] = await trial.startPair();
      for (let sent = 0; sent < 100; sent++) b.send('a', sent, Uint8Array.of(1));
      const closing = [a.close(), a.transport.close()];
      for (const each of closing) await each;
      const recorded = a.recorded.length;
      for (let sent = 0; sent < 100; sent++) b.send('a', sent, Uint8Array.of(1));
      await trial.quiet();
      assert(a.recorded.length === recorded, 'no callback is called after close()');
      assert(!a.send('b', 0, Uint8Array.of(1)), 'a closed transport drops payloads');
      assert(a.transport.connected().length === 0, 'a closed transport has no connected peers');
    },

    'can be started only once': async (trial) => {
      const a = await trial.start('a');
      const refused = async (): Promise<boolean> => {
        try {
          await a.transport.start(new RecordingNode('a'), incarnationOf('a'));
          return false;
        } catch (error) {
          return isSynodError(error) && error.code === 'INVALID_ARGUMENT';
        }
      };
      assert(await refused(), 'a second start is refused as INVALID_ARGUMENT');
      await a.close();
      assert(await refused(), 'a start after close is refused as INVALID_ARGUMENT');
    },
  });
}
