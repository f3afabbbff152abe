import { expect, it } from 'vitest';
import { sourceOf, wasNeverSent } from './error-codes.js';

it.each([
  ['ERR_HTTP2_ERROR', true],
  ['ERR_HTTP2_INVALID_SESSION', true],
  ['ERR_HTTP2_STREAM_ERROR', true],
  ['ERR_HTTP2_INVALID_HEADER_VALUE', false],
  ['INVALID_PURPOSE', true],
  ['PATH_LENGTH_EXCEEDED', true],
  ['ERROR_IN_CERT_NOT_AFTER_FIELD', true],
  ['UNSPECIFIED', true],
  ['ERR_SSL_SSL/TLS_ALERT_HANDSHAKE_FAILURE', true],
  ['ERR_SSL_SSL/TLS_ALERT_BAD_CERTIFICATE', false],
  ['INVALID_CALL', false],
])('%s counts against the server: %s', (code, counts) => {
  expect(sourceOf({ code }) === 'server').toBe(counts);
});

it.each([
  ['connect', true],
  ['read', false],
  ['write', false],
])('an unreachable host in %s shows that the request was never sent: %s', (syscall, isUnsent) => {
  const origin = 'http://10.0.0.1';
  const code = 'EHOSTUNREACH';
  const ofNodeFetch = Object.assign(new Error(`request failed, reason: ${syscall} ${code}`), { code });
  for (const error of [{ cause: { code, syscall } }, ofNodeFetch, { cause: ofNodeFetch }])
    expect(wasNeverSent(error, origin)).toBe(isUnsent);
});

it.each([
  ['another name', { code: 'ENOTFOUND', hostname: 'other' }],
  ['another address', { code: 'ECONNREFUSED', address: '10.0.0.2' }],
  ['another port', { code: 'ECONNREFUSED', port: 81 }],
  ['an open connection', { code: 'ECONNRESET' }],
  ['an unknown cause', new Error('terminated')],
  ['an empty list of causes', new AggregateError([])],
  ['several causes', new AggregateError([{ code: 'ECONNREFUSED' }, { code: 'ECONNRESET' }])],
])('a request may have been sent after an error with %s', (_, cause) => {
  expect(wasNeverSent(new TypeError('fetch failed', { cause }), 'http://10.0.0.1')).toBe(false);
});

it.each(['EADDRNOTAVAIL', 'EAFNOSUPPORT', 'EACCES'])(
  'a refusal counts although another address gave %s',
  (code) => {
    const errors = [code, 'ECONNREFUSED'].map((each) => ({ code: each, syscall: 'connect' }));
    const error = new TypeError('fetch failed', { cause: new AggregateError(errors) });
    expect([sourceOf(error), wasNeverSent(error, 'http://service')]).toEqual(['server', true]);
  },
);
