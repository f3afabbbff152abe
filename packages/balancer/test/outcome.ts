/** Records the result of a call and the requests that the server received, for comparison. */
import type { EchoServer, ReceivedRequest } from './echo-server.js';

/** Result of a call and the received requests. */
export interface Observed {
  readonly result: { readonly value: unknown } | { readonly error: unknown };
  readonly requests: readonly ReceivedRequest[];
}

/**
 * Runs a function and records what happened.
 *
 * @param run - The function.
 * @param server - The server that gets all requests of the function.
 */
export async function observe(run: () => unknown, server: EchoServer): Promise<Observed> {
  server.takeRequests();
  let result: Observed['result'];
  try {
    result = { value: await run() };
  } catch (error) {
    result = { error: plainError(error) };
  }
  return { result, requests: server.takeRequests() };
}

function plainError(error: unknown): unknown {
  if (!(error instanceof Error)) return { thrown: error };
  const { name, message, cause } = error;
  const code = 'code' in error ? error.code : undefined;
  return { name, message, code, isTypeError: error instanceof TypeError, cause: cause && plainError(cause) };
}
