/** Probes, which tell a node that has forgotten its peers that it has lost its disk. */
import { ManualClock } from '@synod/core/memory';
import { afterEach, expect, it } from 'vitest';
import { CallRecorder, closeNodes, incarnationOf, startNode, urlOf } from './test-node.js';

afterEach(closeNodes);

const token = 'a token that is long enough for a cluster';

async function probe(from: string, recorded: string, tokenOfProber: string) {
  const wiped = await startNode('m', { token });
  const clock = new ManualClock();
  const handler = Object.assign(new CallRecorder(), { incarnationOf: () => recorded });
  await startNode(
    from,
    { clock, token: tokenOfProber, peers: [{ id: 'm', address: urlOf(wiped) }] },
    handler,
  );
  clock.advance(1000);
  return wiped.recorder;
}

it.each(['a', 'z'])(
  'a node learns from %s, which it does not know, that it has lost its disk',
  async (from) => {
    const recorder = await probe(from, incarnationOf('earlier'), token);
    await recorder.until(() => recorder.all('refusedByPeer').length > 0);
    expect(recorder.all('refusedByPeer')).toMatchObject([
      { peer: from, refusal: { code: 'INCARNATION_LOST' } },
    ]);
    expect(recorder.all('admit')).toEqual([]);
  },
);

it('a probe without the token has no effect', async () => {
  const recorder = await probe('z', incarnationOf('earlier'), `not ${token}`);
  await recorder.until(() => recorder.events('refused').length > 0);
  expect(recorder.all('refusedByPeer')).toEqual([]);
});
