/** Request bodies: copying them, and checking whether they can be sent more than once. */
import { isStreamed } from './streamed-request.js';

type Body = RequestInit['body'];

/**
 * Returns whether a body can be read again, which is true unless it is a stream.
 *
 * @param body - The body, as the caller passes it to `fetch`.
 */
export function isReplayable(body: Body): boolean {
  return !(typeof body === 'object' && body !== null && Symbol.asyncIterator in body);
}

/**
 * Returns whether a body is an `ArrayBuffer` or a view of one, from any realm.
 *
 * @param body - The body.
 */
export function isBinary(body: unknown): body is ArrayBuffer | ArrayBufferView {
  return ArrayBuffer.isView(body) || Object.prototype.toString.call(body) === '[object ArrayBuffer]';
}

/**
 * Copies a body that the caller could change after the call, as `fetch` does.
 *
 * @param body - The body.
 * @returns A copy, or the same body when it is immutable or a stream.
 */
export function copyBody(body: Body): Body {
  if (ArrayBuffer.isView(body)) return new Uint8Array(body.buffer, body.byteOffset, body.byteLength).slice();
  if (isBinary(body)) return new Uint8Array(body).slice();
  if (body instanceof URLSearchParams) return new URLSearchParams(body);
  if (!(body instanceof FormData)) return body;
  const copy = new FormData();
  for (const [name, value] of body) copy.append(name, value);
  return copy;
}

/**
 * Reads the body of a request into bytes, which have a length and can be sent again. If the request was created with a
 * stream, returns the stream.
 *
 * @param request - The request.
 * @returns The body, or `null` when there is none. Some browsers reveal that there is no body only when it is read.
 */
export async function readBody(request: Request): Promise<Body> {
  if (await isStreamed(request)) return request.body;
  const bytes = new Uint8Array(await request.arrayBuffer());
  return request.body === undefined && bytes.length === 0 ? null : bytes;
}
