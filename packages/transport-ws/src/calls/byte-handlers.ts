/** Calls with bytes, which only the mesh has. */
import { SynodError } from '@synod/core';
import { describeValue, isBytes, isDetached } from '@synod/core/toolkit';
import type { CallHandler } from './call-handler.js';
import { indefiniteFailure } from './exchange-error.js';
import type { Handler } from './exchange-settings.js';
import type { OutgoingCalls } from './outgoing-calls.js';
import { nothing } from './payload.js';
import type { ServedCall } from './served-call.js';

/**
 * Makes a call with bytes. It fails at once if there is no room.
 *
 * @param payload - Data for the handler. Copied.
 */
export function callWithBytes(
  calls: OutgoingCalls,
  method: string,
  payload: Uint8Array,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<Uint8Array<ArrayBuffer>> {
  return new Promise((resolve, reject) => {
    const sink = { resolve: (answer: Uint8Array) => resolve(new Uint8Array(answer)), reject };
    calls.open(method, payload, timeoutMs, signal, sink, false);
  });
}

/** Runs a user's handler in its turn. A synchronous answer is queued before other code can run and reuse its buffer. */
export function byteHandlerOf(handler: CallHandler): Handler {
  const serve = (call: ServedCall): Promise<void> | undefined => {
    const returned = handler(call);
    return isBytes(returned)
      ? reply(call, returned)
      : Promise.resolve(returned).then((later) => reply(call, later));
  };
  return {
    hasStreams: false,
    serve: (call) => (call.isNext ? serve(call) : call.waitForTurn(call, serve).then(() => {})),
  };
}

function reply(call: ServedCall, returned: unknown): Promise<void> | undefined {
  return call.send({ type: 'reply', id: call.id, payload: payloadOf(call.method, returned) });
}

/** Converts the return value of a handler into the answer for the caller. */
function payloadOf(method: string, returned: unknown): Uint8Array {
  if (returned === undefined) return nothing;
  if (isBytes(returned) && !isDetached(returned)) return returned;
  const problem = isBytes(returned)
    ? 'bytes with a detached buffer: copy them before you transfer them'
    : `${describeValue(returned)}: it must return a Uint8Array or undefined`;
  throw new SynodError(indefiniteFailure('HANDLER_FAILED', `the handler of ${method} returned ${problem}`));
}
