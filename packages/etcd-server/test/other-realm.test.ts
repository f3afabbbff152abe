/** Under jsdom, the global `Uint8Array` belongs to another realm, so a `Buffer` is not an instance of it. */
import { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { runInNewContext } from 'node:vm';
import { messageType } from '@synod/etcd-client/internal/wire';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { copyOptions } from '../src/embedded/shared-options.js';
import { HttpRequest } from '../src/http/http-request.js';
import { encodeJson } from '../src/wire/json.js';

const foreignClass: unknown = runInNewContext('Uint8Array');
beforeEach(() => void vi.stubGlobal('Uint8Array', foreignClass));
afterEach(() => void vi.unstubAllGlobals());

it('JSON encodes a Buffer in base64', () => {
  const encoded = encodeJson(messageType('LockResponse'), { key: Buffer.from('key') });
  expect(JSON.parse(String(encoded))).toEqual({ key: btoa('key') });
});

it('the options of embedShared get a copy of a Buffer', () => {
  const key = Buffer.from('key');
  const copy = copyOptions({ tls: { key } });
  key.fill(0);
  expect(String(copy.tls.key)).toBe('key');
});

it('a body that a middleware has read into a Buffer is used as it is', async () => {
  const incoming = Object.assign(new IncomingMessage(new Socket()), { body: Buffer.from('value') });
  vi.spyOn(incoming, 'readableEnded', 'get').mockReturnValue(true);
  const location = { target: '/', path: '/', rest: '' };
  const request = new HttpRequest(new ServerResponse(incoming), location, { bodyBytesMax: 9, freeBytes: 9 });
  expect(String(await request.body())).toBe('value');
});
