import { urlOf } from '@synod/etcd-server/internal/http';
import { describe, expect, it } from 'vitest';
import { parseHostPort, parseNodeAddresses, parseUrl } from './addresses.js';

describe('addresses on the command line', () => {
  it('accept HOST:PORT, [IPV6]:PORT and PORT', () => {
    expect(parseHostPort('10.0.0.1:8701', '--listen')).toEqual({ host: '10.0.0.1', port: 8701 });
    expect(parseHostPort('[::1]:80', '--listen')).toEqual({ host: '::1', port: 80 });
    expect(parseHostPort('0', '--listen')).toEqual({ host: '127.0.0.1', port: 0 });
    expect(urlOf('http', '::1', 80)).toBe('http://[::1]:80');
  });

  it.each(['', 'host', 'host:', 'host:65536', 'host:-1', ':80', 'a b:80'])(
    '%j is refused with the name of the option',
    (text) => {
      expect(() => parseHostPort(text, '--listen')).toThrow(/^--listen is .*: it must be HOST:PORT/);
    },
  );

  it('a list of nodes keeps its order', () => {
    expect(parseNodeAddresses('n1=ws://127.0.0.1:1,n2=ws://[::1]:2/', '--peers', 'ws')).toEqual([
      { id: 'n1', url: 'ws://127.0.0.1:1' },
      { id: 'n2', url: 'ws://[::1]:2' },
    ]);
  });

  it.each([
    ['n1', 'is not a node id'],
    ['n1=http://127.0.0.1:1', 'it must be ws://HOST:PORT'],
    ['n1=ws://a:1,n1=ws://b:1', 'contains n1 twice'],
    ['n 1=ws://a:1', 'is not a node id'],
  ])('%j is refused', (text, reason) => {
    expect(() => parseNodeAddresses(text, '--peers', 'ws')).toThrow(reason);
  });

  it('a URL may have a path, but no query or other scheme', () => {
    expect(() => parseUrl('http://127.0.0.1/?a', '--endpoint', 'http')).toThrow(
      'it must be http://HOST:PORT',
    );
    expect(() => parseUrl('ftp://127.0.0.1', '--endpoint', 'http')).toThrow('it must be http://HOST:PORT');
    expect(parseUrl('http://127.0.0.1:8700/', '--endpoint', 'http')).toBe('http://127.0.0.1:8700');
    expect(parseUrl('http://a:1/some/path/', '--endpoint', 'http')).toBe('http://a:1/some/path');
  });
});
