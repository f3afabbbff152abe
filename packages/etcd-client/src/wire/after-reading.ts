/** The rule for all users of `node:http2`: when a stream may be reset, and when a session may be ended. */

/**
 * Runs `reset` when Node has finished reading. Whatever resets a stream or ends a session must go through this.
 *
 * Node emits events while its HTTP/2 parser is still in the middle of a frame, and also runs the continuations of the
 * promises that they settle. So any code can be running at that time, including the application's. A reset can then
 * free the stream that the parser is using, which corrupts the heap (compare nodejs/node#38964). A microtask or
 * `process.nextTick` would still be too early.
 */
export function afterReading(reset: () => void): void {
  setImmediate(reset);
}
