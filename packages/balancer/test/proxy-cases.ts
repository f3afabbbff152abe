/** Requests and answers for comparing two proxies. */
import { createHash } from 'node:crypto';
import type * as http from 'node:http';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { ask } from './fronts.js';

interface ProxyCase {
  readonly request?: http.RequestOptions;
  readonly body?: string | Buffer | Buffer[];
  readonly answer?: (response: http.ServerResponse) => unknown;
  /** How this proxy is meant to differ from nginx. */
  readonly differs?: string;
  /** Set if it differs only with `proxyNode`, because a `Request` has turned the target into a path. */
  readonly isResolvedByRequest?: true;
}

const large = Buffer.alloc(2e6, 'abc');
const post = (headers = {}) => ({ method: 'POST', headers });
const answering =
  (status: number, headers: http.OutgoingHttpHeaders = {}, body: string | Buffer = '') =>
  (response: http.ServerResponse) =>
    response.writeHead(status, headers).end(Buffer.from(body));
const cut = (headers: http.OutgoingHttpHeaders) => (response: http.ServerResponse) =>
  response.writeHead(200, headers).write('part', () => setTimeout(() => response.socket?.end(), 200));
const utf8 = Buffer.from('é€').toString('latin1');

/** The cases, by name. */
export const proxyCases: Readonly<Record<string, ProxyCase>> = {
  query: { request: { path: '/a%20b/%2F;c?d=%26&e=+&f' } },
  'empty query': { request: { path: '/a?' } },
  'two slashes': { request: { path: '//localhost/a//b' } },
  'absolute target': {
    request: { path: 'http://front/a?b' },
    differs: 'refuses it',
    isResolvedByRequest: true,
  },
  'request headers': {
    request: {
      headers: {
        cookie: 'a=1; b=2',
        authorization: 'Basic eA==',
        range: 'bytes=0-1',
        'x-text': utf8,
        'x-empty': '',
      },
    },
  },
  'hop-by-hop request headers': {
    request: { headers: { 'keep-alive': 'timeout=5', te: 'trailers', upgrade: 'h2c' } },
  },
  'forged address': {
    request: { headers: { 'x-forwarded-for': '192.0.2.1', 'x-forwarded-proto': 'https' } },
  },
  post: { request: post({ 'content-type': 'application/json' }), body: '{}' },
  'empty post': { request: post() },
  'delete with a body': { request: { method: 'DELETE', headers: { 'content-length': 1 } }, body: 'x' },
  'other method': { request: { method: 'PROPFIND' }, body: 'x' },
  'compressed upload': { request: post({ 'content-encoding': 'gzip' }), body: gzipSync('text') },
  'chunked upload': { request: post(), body: [Buffer.from('a'), Buffer.from('b')] },
  'long chunked upload': { request: post(), body: [large, large] },
  'upload of curl': {
    request: post({ expect: '100-continue', 'content-length': large.length }),
    body: large,
  },
  gzip: {
    request: { headers: { 'accept-encoding': 'gzip' } },
    answer: answering(200, { 'content-encoding': 'gzip', etag: '"1"' }, gzipSync('text')),
  },
  cookies: {
    answer: answering(200, { 'set-cookie': ['a=1; Expires=Wed, 21 Oct 2099 07:28:00 GMT', 'b=2'] }),
  },
  'repeated header': { answer: answering(200, { link: ['<a>', '<b>'] }) },
  'bytes in a header': { answer: answering(200, { 'x-text': utf8 }, large) },
  redirect: { answer: answering(302, { location: '/login' }) },
  'redirect of a post': {
    request: post(),
    body: 'x',
    answer: answering(307, { location: 'http://localhost/a' }),
  },
  head: { request: { method: 'HEAD' }, answer: answering(200, { 'content-length': 5 }) },
  'no content': { answer: answering(204) },
  'not modified': { answer: answering(304, { etag: '"1"', 'content-length': 5 }) },
  range: { answer: answering(206, { 'content-range': 'bytes 0-1/5', 'content-length': 2 }, 'ab') },
  challenge: { answer: answering(401, { 'www-authenticate': 'Basic' }, 'who?') },
  overload: { answer: answering(503, { 'retry-after': '5' }, 'later') },
  'cut chunks': { answer: cut({}) },
  'cut chunks before a close': { answer: cut({ connection: 'close' }) },
  'cut length': { answer: cut({ 'content-length': 100 }) },
  'no answer': { answer: (response) => response.destroy() },
  'no HTTP': { answer: (response) => response.socket?.end('HTTP/1.1 200 OK\r\nbad header\r\n\r\n') },
  'named by the client': {
    request: { headers: { connection: 'close, x-hop', 'x-hop': '1' } },
  },
  'named by the server': {
    answer: answering(200, { connection: 'x-hop', 'x-hop': '1' }),
    differs: 'removes what Connection names',
  },
  'credentials for a proxy': {
    request: { headers: { 'proxy-authorization': 'Basic eA==' } },
    differs: 'removes them',
  },
  'other forwarding headers': {
    request: { headers: { forwarded: 'for=192.0.2.1' } },
    differs: 'removes them',
  },
  underscore: { request: { headers: { x_name: '1' } }, differs: 'keeps such names' },
  'dot segments': { request: { path: '/a/../b' }, differs: 'refuses them' },
  "redirect to the server's address": {
    answer: (response) => answering(302, { location: `http://${response.req.headers.host}/a` })(response),
    differs: 'rewrites Location to a path',
  },
};

let seen: object | undefined;

/** Answers as the case that the request names. */
export const answerCase: http.RequestListener = (request, response) => {
  const { method, url, headers } = request;
  const { answer = answering(200, {}, 'ok') } = proxyCases[String(headers['x-case'])] ?? {};
  void buffer(request).then((body) => {
    seen = { method, url, headers: withoutOwn(headers, 'host', 'content-length'), body: digestOf(body) };
    answer(response);
  });
};

/** Runs a case through a proxy, and returns what the server and the client have received. */
export async function observeCase(url: string, name: string) {
  const { request, body: sent } = proxyCases[name] ?? {};
  seen = undefined;
  const headers = { host: 'front', 'x-case': name, ...request?.headers };
  const { status, body, isComplete, ...received } = await ask(url, { ...request, headers }, sent);
  // Each proxy has its own error page.
  if (status === 502) return { seen, status };
  return {
    seen,
    status,
    isComplete,
    headers: withoutOwn(received.headers, 'date', 'server'),
    body: digestOf(body),
  };
}

/** Removes the headers that each hop sets for itself. */
function withoutOwn(headers: http.IncomingHttpHeaders, ...names: string[]) {
  const own = ['connection', 'transfer-encoding', ...names];
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !own.includes(name)));
}

function digestOf(body: Buffer): string {
  return body.length < 100 ? body.toString('latin1') : createHash('sha256').update(body).digest('hex');
}
