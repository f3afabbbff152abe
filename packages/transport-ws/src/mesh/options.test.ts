import { createServer } from 'node:http';
import { inspect } from 'node:util';
import { InvalidArgumentError, Random } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { createWebSocketTransport, type WebSocketTransportOptions } from '../index.js';
import { defaultTransportLimits, parseOptions } from './options.js';

const good: WebSocketTransportOptions = {
  cluster: 'c',
  id: 'a',
  listen: { port: 0 },
  peers: {},
  random: new Random(1),
};

describe('options', () => {
  it('have defaults', () => {
    expect(parseOptions(good)).toMatchObject({
      listen: { host: '127.0.0.1', port: 0 },
      limits: defaultTransportLimits,
      heartbeatMs: 1000,
      reconnect: { baseMs: 50, delayMsMax: 2000 },
    });
    expect(parseOptions({ ...good, reconnect: { baseMs: 5000 } }).reconnect).toEqual({
      baseMs: 5000,
      delayMsMax: 5000,
    });
  });

  const wrong: readonly [string, Partial<WebSocketTransportOptions>][] = [
    ['cluster', { cluster: '' }],
    ['cluster', { cluster: 'ö'.repeat(65) }],
    ['id', { id: 'two words' }],
    ['listen.port', { listen: { port: 65536 } }],
    ['listen.port', { listen: { port: Number.NaN } }],
    ['listen.path', { listen: { port: 0, path: 'synod' } }],
    ['listen.path', { listen: { port: 0, path: '/a/../b' } }],
    ['listen.path', { listen: { server: createServer(), path: '/' } }],
    ['listen.server is undefined', { listen: { port: 0, server: undefined } }],
    ['heartbeatMs', { heartbeatMs: 0 }],
    ['reconnect.baseMs', { reconnect: { baseMs: 0 } }],
    ['reconnect.delayMsMax', { reconnect: { baseMs: 100, delayMsMax: 99 } }],
    ['limits.frameBytesMax', { limits: { frameBytesMax: 1023 } }],
    ['limits.frameBytesMax', { limits: { frameBytesMax: 2 ** 31 } }],
    ['limits.protocolLaneBytesMax', { limits: { protocolLaneBytesMax: 1024 } }],
    ['limits.snapshotLaneBytesMax', { limits: { snapshotLaneBytesMax: 1024 } }],
    ['limits.socketBytesMax', { limits: { socketBytesMax: 0 } }],
    ['limits.pendingHandshakesMax', { limits: { pendingHandshakesMax: 0 } }],
    ['limits.handshakeTimeoutMs', { limits: { handshakeTimeoutMs: 0 } }],
    ['peer', { peers: { 'b c': 'ws://h:1' } }],
    ['address of peer b', { peers: { b: 'h:1' } }],
    ['address of peer b', { peers: { b: 'http://h:1' } }],
    ['address of peer b', { peers: { b: 'ws://h:1/path?query' } }],
    ['address of peer b', { peers: { b: 'ws://user@h:1' } }],
    ['address of peer b', { peers: { b: '' } }],
  ];
  for (const [subject, options] of wrong) {
    it(`are rejected if invalid: ${inspect(options, { depth: 2, breakLength: Infinity }).slice(0, 100)}`, () => {
      const make = () => createWebSocketTransport({ ...good, ...options });
      expect(make).toThrow(InvalidArgumentError);
      expect(make).toThrow(subject);
    });
  }

  it.each(['token', 'tls'])('do not take an unset %s for the wish to run without it', (name) => {
    for (const value of [undefined, false, null])
      expect(() => createWebSocketTransport({ ...good, [name]: value })).toThrow(`${name} is ${value}`);
  });

  it('that are undefined have their defaults', () => {
    const settings = parseOptions({
      ...good,
      cluster: undefined,
      listen: { port: 0, host: undefined, path: undefined },
      limits: { frameBytesMax: undefined },
      reconnect: { baseMs: undefined },
    });
    const { listen, limits, reconnect } = parseOptions(good);
    expect(settings).toMatchObject({ cluster: 'synod', listen, limits, reconnect });
  });

  it('may list the node itself as a peer', () => {
    const transport = createWebSocketTransport({ ...good, peers: { a: 'ws://[::1]:7001' } });
    expect(transport.stats().peers).toEqual([]);
  });
});
