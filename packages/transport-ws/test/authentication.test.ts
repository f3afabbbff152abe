import { once } from 'node:events';
import { deferred } from '@synod/core/toolkit';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { sealHello, sealProof, sealWelcome } from '../src/mesh/handshake/handshake-frames.js';
import { parseTokens, TokenProof } from '../src/mesh/handshake/token-proof.js';
import { helloOfA, linkSettings, listenAsRawPeer, RawPeer } from './raw-peer.js';
import { bytesOf, closeNodes, startNode, untilUp, urlOf } from './test-node.js';

afterEach(closeNodes);

const token = 'a token of enough bytes';
const peers = { a: 'ws://127.0.0.1:1' };
const versions = { least: 1, greatest: 2 };

describe('nodes with a shared token', () => {
  it('talk', async () => {
    const b = await startNode('b', { peers, token });
    const a = await startNode('a', { peers: { b: urlOf(b) }, token });
    await Promise.all([untilUp(a, 'b'), untilUp(b, 'a')]);
    a.transport.send('b', bytesOf('proved'));
    await b.recorder.until(() => b.recorder.payloads.length === 1);
    expect(a.recorder.events('up')).toMatchObject([{ peer: 'b', version: 2 }]);
  });

  it('never send the token or data that reveals it', async () => {
    const b = await startNode('b', { peers, token });
    const rawPeer = await RawPeer.connect(urlOf(b));
    const proof = new TokenProof(parseTokens(token));
    const hello = sealHello(helloOfA({ versions, nonce: proof.nonce }));
    rawPeer.socket.send(hello);
    await rawPeer.frame(0);
    rawPeer.socket.send(sealProof(proof.prove('dialer', hello, rawPeer.messages[0] ?? hello)));
    expect(await rawPeer.frame(1)).toMatchObject({ type: 'proof' });
    expect(await rawPeer.frame(2)).toMatchObject({ type: 'welcome' });
    rawPeer.socket.send(sealWelcome(linkSettings));
    await untilUp(b, 'a');
    for (const message of rawPeer.messages) expect(Buffer.from(message).includes(token)).toBe(false);
  });
});

describe('without the token', () => {
  it('a node is refused as dialer and as listener with a reason, is counted, and causes no admission request', async () => {
    for (const [ofA, ofB] of [
      [undefined, token],
      [token, undefined],
      ['another token of equal length', token],
    ]) {
      const b = await startNode('b', { peers, ...(ofB === undefined ? {} : { token: ofB }) });
      const a = await startNode('a', {
        peers: { b: urlOf(b) },
        ...(ofA === undefined ? {} : { token: ofA }),
      });
      await a.recorder.until(() => a.recorder.all('refusedByPeer').length > 0);
      expect(a.recorder.all('refusedByPeer')[0]).toMatchObject({ refusal: { code: 'UNAUTHENTICATED' } });
      expect(b.transport.stats().refusals.UNAUTHENTICATED).toBeGreaterThan(0);
      expect(a.transport.stats().refusedByPeers).toBeGreaterThan(0);
      expect(b.recorder.all('admit')).toEqual([]);
      expect(a.recorder.all('admit')).toEqual([]);
      await expect(b.transport.call('a', 'any', bytesOf(''))).rejects.toThrow(
        /refused a connection from 127\.0\.0\.1.*configure the same token/,
      );
      await closeNodes();
    }
  });

  it('a listener that accepts every proof, and sends it back as its own, is refused by the dialer', async () => {
    const connected = deferred<RawPeer>();
    const server = await listenAsRawPeer(connected.resolve);
    onTestFinished(server.close);
    const a = await startNode('a', { peers: { b: server.url }, token });
    const listener = await connected.promise;
    listener.socket.send(sealHello(helloOfA({ id: 'b', wantedId: 'a', nonce: new Uint8Array(32) })));
    expect(await listener.frame(1)).toMatchObject({ type: 'proof' });
    listener.socket.send(listener.messages[1] ?? expect.unreachable());
    listener.socket.send(sealWelcome(linkSettings));
    expect(await listener.frame(2)).toMatchObject({ type: 'refuse', refusal: { code: 'UNAUTHENTICATED' } });
    expect(a.recorder.all('admit')).toEqual([]);
  });

  it('a payload in the place of the proof is not delivered', async () => {
    const unprotected = await startNode('b', { peers });
    const recording = await RawPeer.connect(urlOf(unprotected));
    await recording.completeHandshake();
    await untilUp(unprotected, 'a');
    unprotected.transport.send('a', bytesOf('early'));
    const [payloadFrame] = await once(recording.socket, 'message');
    const b = await startNode('b', { peers, token });
    const rawPeer = await RawPeer.connect(urlOf(b));
    rawPeer.socket.send(sealHello(helloOfA({ nonce: new Uint8Array(32) })));
    rawPeer.socket.send(payloadFrame);
    await rawPeer.closed;
    expect(b.recorder.payloads).toEqual([]);
    expect(await rawPeer.frame(1)).toMatchObject({ refusal: { code: 'MALFORMED' } });
  });

  it('every part of a replayed handshake is refused', async () => {
    const b = await startNode('b', { peers, token });
    const proof = new TokenProof(parseTokens(token));
    const hello = sealHello(helloOfA({ versions, nonce: proof.nonce }));
    const live = await RawPeer.connect(urlOf(b));
    live.socket.send(hello);
    await live.frame(0);
    const proofFrame = sealProof(proof.prove('dialer', hello, live.messages[0] ?? hello));
    live.socket.send(proofFrame);
    live.socket.send(sealWelcome(linkSettings));
    await untilUp(b, 'a');
    const replay = await RawPeer.connect(urlOf(b));
    for (const frame of [hello, proofFrame, sealWelcome(linkSettings)]) replay.socket.send(frame);
    expect(await replay.frame(1)).toMatchObject({ type: 'refuse', refusal: { code: 'UNAUTHENTICATED' } });
    await replay.closed;
    expect(b.transport.stats().refusals.UNAUTHENTICATED).toBe(1);
    expect(b.transport.connected()).toEqual(['a']);
    expect(b.recorder.all('admit')).toHaveLength(1);
    expect(b.recorder.all('peerDown')).toEqual([]);
  });

  it('a connection without a proof counts as unauthenticated, and is closed when there are too many', async () => {
    const b = await startNode('b', { peers, token, limits: { pendingHandshakesMax: 4 } });
    const nonce = new Uint8Array(32);
    for (let knock = 0; knock < 12; knock++) {
      const rawPeer = await RawPeer.connect(urlOf(b));
      rawPeer.socket.send(sealHello(helloOfA({ versions, nonce })));
      await rawPeer.frame(0);
      expect(b.transport.stats().pendingHandshakes).toBeLessThanOrEqual(4);
    }
    expect(b.transport.stats().refusals.CROWDED_OUT).toBe(8);
    expect(b.recorder.all('admit')).toEqual([]);
  });
});

describe('tokens', () => {
  it('are rejected if too short, and never appear in error messages', async () => {
    for (const wrong of ['short', [], ['long enough, followed by', 'short']]) {
      const starting = startNode('b', { peers, token: wrong });
      await expect(starting).rejects.toThrow(/token/);
      await expect(starting).rejects.not.toThrow(/short/);
    }
  });
});
