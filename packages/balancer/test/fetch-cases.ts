/**
 * Test cases for `fetch`, based on the web platform tests and the tests of undici. Each case is a function that gets the
 * `fetch` to test, and returns or throws everything that a caller can observe.
 */
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { collectGarbage } from './collect-garbage.js';

/** One test case. */
export type FetchCase = (get: typeof fetch, url: string) => unknown;

/** Returns everything that can be observed without reading the body. */
function head(response: Response): object {
  const { status, statusText, ok, type, url, redirected, bodyUsed, headers, body } = response;
  const shown = [...headers].filter(([name]) => name !== 'date');
  const classes = [response instanceof Response, body === null ? null : body instanceof ReadableStream];
  return {
    status,
    statusText,
    ok,
    type,
    url,
    redirected,
    bodyUsed,
    shown,
    classes,
    cookies: headers.getSetCookie(),
  };
}

async function whole(response: Response): Promise<object> {
  const before = head(response);
  const text = await response.text();
  return { ...before, text, bodyUsedAfter: response.bodyUsed };
}

function parts(...texts: readonly string[]): ReadableStream<Uint8Array> {
  const left = texts.map((text) => new TextEncoder().encode(text));
  return new ReadableStream({
    async pull(controller) {
      await sleep(1);
      const next = left.shift();
      if (next === undefined) controller.close();
      else controller.enqueue(next);
    },
  });
}

function form(): FormData {
  const data = new FormData();
  data.append('name', 'välue');
  data.append('file', new Blob(['content'], { type: 'text/x-test' }), 'a.txt');
  return data;
}

const post = (body: RequestInit['body'], more: RequestInit = {}): RequestInit => ({
  method: 'POST',
  ...(body === undefined ? {} : { body }),
  ...more,
});
const streamed = (body: RequestInit['body']): RequestInit => post(body, { duplex: 'half' });

/** Creates a new request body for each `fetch`. */
export const bodies: Readonly<Record<string, () => RequestInit['body']>> = {
  none: () => undefined,
  'an empty string': () => '',
  'a string': () => 'text with ümlaut',
  bytes: () => new Uint8Array([1, 2, 3, 250]),
  'part of a buffer': () => new Uint8Array([1, 2, 3, 4]).subarray(1, 3),
  'a DataView': () => new DataView(new Uint8Array([1, 2, 3, 4]).buffer, 1, 2),
  'an ArrayBuffer': () => new Uint8Array([7, 8, 9]).buffer,
  'a blob with a type': () => new Blob(['{}'], { type: 'application/json' }),
  'a blob without a type': () => new Blob(['x'.repeat(100_000)]),
  'URL parameters': () => new URLSearchParams({ a: '1', b: 'ü' }),
  'a form with a file': form,
  'three megabytes': () => 'abc'.repeat(1_000_000),
  'a stream': () => parts('one', 'two', 'three'),
};

/** Requests. */
export const requestCases: Readonly<Record<string, FetchCase>> = {
  'header names keep their case': async (get, url) =>
    await whole(await get(`${url}/a?b=1&c=%20`, { headers: { 'X-Mixed-Case': 'Value', accept: 'text/x' } })),
  'headers as pairs, with a duplicate name': async (get, url) => {
    const headers: [string, string][] = [
      ['X-One', '1'],
      ['X-One', '2'],
    ];
    return await whole(await get(url, { headers }));
  },
  'headers as an iterator': async (get, url) =>
    await whole(await Reflect.apply(get, undefined, [url, { headers: new Map([['X-One', '1']]).entries() }])),
  'a subclass of Request with other parameters': async (get, url) => {
    class PathRequest extends Request {
      constructor(path: string) {
        super(`${url}${path}`);
      }
    }
    return await whole(await get(new PathRequest('/a')));
  },
  'headers as a Headers object': async (get, url) =>
    await whole(await get(url, { headers: new Headers({ 'X-One': '1' }) })),
  'a URL object, a fragment and an empty query': async (get, url) => [
    await whole(await get(new URL(`${url}/a?b#fragment`))),
    await whole(await get(`${url}/a?`)),
    await whole(await get(`${url}/a b/../ü?q=ü#x`)),
  ],
  'lower-case methods': async (get, url) => [
    await whole(await get(url, { method: 'put', body: 'x' })),
    await whole(await get(url, { method: 'patch', body: 'x' })),
    head(await get(`${url}/text`, { method: 'head' })),
  ],
  'a Request as the second argument': async (get, url) =>
    await whole(await get(url, new Request(url, { method: 'DELETE', headers: { 'x-one': '1' } }))),
  'null as the second argument and as its members': async (get, url) => {
    const none: RequestInit = JSON.parse('null');
    return [await whole(await get(url, none)), await whole(await get(url, { body: null, signal: null }))];
  },
  'a body that is changed after the call': async (get, url) => {
    const bytes = new TextEncoder().encode('before');
    const parameters = new URLSearchParams({ a: 'before' });
    const headers = new Headers({ 'x-when': 'before' });
    const under = [get(url, post(bytes, { headers })), get(url, post(parameters))];
    bytes.fill(65);
    parameters.set('a', 'after');
    headers.set('x-when', 'after');
    const texts = [];
    for (const each of under) texts.push(await (await each).text());
    return texts.sort();
  },
  'a Request whose headers are replaced by the second argument': async (get, url) => {
    const request = new Request(`${url}/a`, post('x', { headers: { 'x-one': '1', 'x-two': '2' } }));
    return await whole(await get(request, { headers: { 'x-one': 'new' } }));
  },
  'a Request whose body is replaced by the second argument': async (get, url) =>
    await whole(await get(new Request(`${url}/a`, post('old')), { body: 'new', method: 'PUT' })),
  'a Request that is used twice, and its clone': async (get, url) => {
    const request = new Request(url, post('body'));
    const copy = request.clone();
    const first = await whole(await get(request));
    const again = await get(request).then(head, (error: Error) => [error.name, error.message]);
    return [first, again, request.bodyUsed, await whole(await get(copy))];
  },
  'a Request without a body that is used twice': async (get, url) => {
    const request = new Request(`${url}/text`);
    return [await whole(await get(request)), await whole(await get(request))];
  },
  'an invalid connection header': async (get, url) =>
    head(await get(url, { headers: { connection: 'none' } })),
  'an async iterable and a Node stream as body': async (get, url) => {
    const iterable = async function* () {
      yield new TextEncoder().encode('one');
      yield new TextEncoder().encode('two');
    };
    const body = Readable.from([Buffer.from('from'), Buffer.from('node')]);
    return [await whole(await get(url, streamed(iterable()))), await whole(await get(url, streamed(body)))];
  },
};

/** Responses. */
export const responseCases: Readonly<Record<string, FetchCase>> = {
  'headers and text': async (get, url) => await whole(await get(`${url}/text`)),
  'statuses with and without a body': async (get, url) => {
    const results = [];
    for (const code of [200, 201, 204, 205, 304, 400, 404, 500, 502, 503, 504, 599])
      results.push(await whole(await get(`${url}/status?code=${code}`)));
    return results;
  },
  json: async (get, url) => await (await get(`${url}/json`)).json(),
  'invalid json': async (get, url) => await (await get(`${url}/text`)).json(),
  'a form': async (get, url) => [...(await (await get(`${url}/form`)).formData())],
  'a blob with the type of the header': async (get, url) => {
    const blob = await (await get(`${url}/json`)).blob();
    return [blob.type, blob.size, await blob.text()];
  },
  'an array buffer': async (get, url) => new Uint8Array(await (await get(`${url}/text`)).arrayBuffer()),
  'text without its byte order mark': async (get, url) => await (await get(`${url}/bom`)).text(),
  'compressed content': async (get, url) => await whole(await get(`${url}/gzip`)),
  'content that does not match its content-encoding': async (get, url) =>
    await (await get(`${url}/invalid-gzip`)).text(),
  'an empty body': async (get, url) => await whole(await get(`${url}/empty`)),
  'informational responses (1xx)': async (get, url) => await whole(await get(`${url}/early-hints`)),
  'a clone, before and after reading': async (get, url) => {
    const response = await get(`${url}/text`);
    const copy = response.clone();
    const both = [await whole(response), await whole(copy)];
    try {
      response.clone();
    } catch (error) {
      return [both, String(error)];
    }
    return both;
  },
  'a body read twice': async (get, url) => {
    const response = await get(`${url}/text`);
    await response.text();
    return await response.text();
  },
  'a locked body': async (get, url) => {
    const response = await get(`${url}/text`);
    const reader = response.body?.getReader();
    const error = await response.text().catch(String);
    await reader?.cancel();
    return error;
  },
  'a BYOB reader': async (get, url) => {
    const reader = (await get(`${url}/text`)).body?.getReader({ mode: 'byob' });
    const first = await reader?.read(new Uint8Array(4));
    await reader?.cancel();
    return first?.value;
  },
  'body returns the same object each time': async (get, url) => {
    const response = await get(`${url}/text`);
    const { body } = response;
    return [body === response.body, await response.text()];
  },
  'three megabytes, read in chunks': async (get, url) => {
    let length = 0;
    for await (const chunk of (await get(`${url}/big`)).body ?? []) length += chunk.length;
    return length;
  },
  'a body that is cancelled': async (get, url) => {
    const response = await get(`${url}/endless`);
    await response.body?.cancel('enough');
    return [response.bodyUsed, await response.text().catch(String)];
  },
  'immutable headers': async (get, url) => {
    const response = await get(`${url}/text`);
    await response.text();
    response.headers.set('x-new', '1');
    return head(response);
  },
  'a body whose Response is garbage-collected': async (get, url) => {
    const { body } = await get(`${url}/slow`);
    collectGarbage();
    let length = 0;
    for await (const chunk of body ?? []) {
      if (length === 0) collectGarbage();
      length += chunk.length;
    }
    return length;
  },
  'a reader and a promise whose Response is garbage-collected': async (get, url) => {
    const reader = (await get(`${url}/slow`)).body?.getReader();
    let length = 0;
    for (let part = await reader?.read(); part?.done === false; part = await reader?.read()) {
      if (length === 0) collectGarbage();
      length += part.value.length;
    }
    const text = (await get(`${url}/slow`)).text();
    await sleep(5);
    collectGarbage();
    return [length, (await text).length];
  },
  'a clone whose original is garbage-collected': async (get, url) => {
    const text = (await get(`${url}/slow`)).clone().text();
    collectGarbage();
    return (await text).length;
  },
};

/** Redirects. */
export const redirectCases: Readonly<Record<string, FetchCase>> = {
  'followed, with each status and method': async (get, url) => {
    const results = [];
    for (const code of [301, 302, 303, 307, 308]) {
      results.push(await whole(await get(`${url}/redirect?code=${code}&to=/text`)));
      results.push(await whole(await get(`${url}/redirect?code=${code}&to=/echo`, post('body'))));
      results.push(
        await whole(await get(`${url}/redirect?code=${code}&to=/echo`, { method: 'PUT', body: 'body' })),
      );
    }
    return results;
  },
  'of a request with a stream as body': async (get, url) =>
    await whole(await get(`${url}/redirect?code=307&to=/echo`, streamed(parts('x')))),
  'with a relative location, and repeated': async (get, url) => [
    await whole(await get(`${url}/redirect?code=302&to=json`)),
    await whole(
      await get(`${url}/redirect?code=302&to=${encodeURIComponent('/redirect?code=302&to=/text')}`),
    ),
  ],
  "with redirect: 'manual'": async (get, url) =>
    await whole(await get(`${url}/redirect?code=302&to=/text`, { redirect: 'manual' })),
  "with redirect: 'error'": async (get, url) =>
    await get(`${url}/redirect?code=302&to=/text`, { redirect: 'error' }),
  'in an endless loop': async (get, url) => await get(`${url}/loop`),
  'without a location': async (get, url) => await whole(await get(`${url}/no-location`)),
  'to another scheme': async (get, url) => await get(`${url}/redirect?code=302&to=ftp://a/`),
  'to an unreachable server': async (get, url) =>
    await get(`${url}/redirect?code=302&to=${encodeURIComponent('http://127.0.0.1:2/')}`),
};

/** Calls with invalid arguments. Nothing is sent. */
export const invalidCases: Readonly<Record<string, FetchCase>> = {
  'a GET with a body': async (get, url) => await get(url, { body: 'x' }),
  'a HEAD with bytes': async (get, url) => await get(url, { method: 'HEAD', body: new Uint8Array(1) }),
  'an invalid method': async (get, url) => await get(url, { method: 'NO METHOD' }),
  'a forbidden method': async (get, url) => await get(url, { method: 'CONNECT' }),
  'an invalid header name': async (get, url) => await get(url, { headers: { 'no name': '1' } }),
  'an invalid header value': async (get, url) => await get(url, { headers: { name: 'a\nb' } }),
  'headers that are not pairs': async (get, url) => await get(url, { headers: JSON.parse('[["a"]]') }),
  'an invalid mode': async (get, url) => await get(url, JSON.parse('{ "mode": "none" }')),
  'an invalid redirect mode': async (get, url) => await get(url, JSON.parse('{ "redirect": "none" }')),
  'an invalid signal': async (get, url) => await get(url, JSON.parse('{ "signal": {} }')),
  'a string as the second argument': async (get, url) => await (await get(url, JSON.parse('"GET"'))).text(),
  'a stream without duplex': async (get, url) => await get(url, post(parts('x'))),
  'a locked stream': async (get, url) => {
    const body = parts('x');
    body.getReader();
    return await get(url, streamed(body));
  },
  'a partially read stream': async (get, url) => {
    const body = parts('x', 'y');
    const reader = body.getReader();
    await reader.read();
    reader.releaseLock();
    return await get(url, streamed(body));
  },
  'a stream with keepalive': async (get, url) => await get(url, { ...streamed(parts('x')), keepalive: true }),
  'credentials in the URL': async (get, url) => await get(`${url.replace('//', '//user:password@')}/`),
  'a content-length that does not match the body': async (get, url) =>
    await get(url, post('four', { headers: { 'content-length': '5' } })),
};

/** Failures while a request is in flight. */
export const failureCases: Readonly<Record<string, FetchCase>> = {
  'a connection that is closed before the response': async (get, url) => await get(`${url}/reset`),
  'a response that is not HTTP': async (get, url) => await get(`${url}/not-http`),
  'an incomplete response body': async (get, url) => await (await get(`${url}/half`)).text(),
  'an incomplete response body, read with a reader': async (get, url) => {
    const reader = (await get(`${url}/half`)).body?.getReader();
    const first = await reader?.read();
    return [first?.value?.length, await reader?.read().catch((error: Error) => [error.name, error.message])];
  },
  'a request body whose stream fails': async (get, url) => {
    const body = new ReadableStream({
      pull() {
        throw new RangeError('no more to send');
      },
    });
    return await get(url, streamed(body));
  },
  'a request body whose stream yields strings': async (get, url) => {
    const body = new ReadableStream({
      start(controller) {
        controller.enqueue('text');
        controller.close();
      },
    });
    return await whole(await get(url, streamed(body)));
  },
};
