/**
 * Protects a transport from its handler: invalid results and exceptions of the handler never reach the transport's
 * code.
 */
import { parseFunctions } from './arguments.js';
import type { CallbackGuard } from './callback-guard.js';
import { describeThrown, describeValue } from './describe-value.js';
import { InvalidArgumentError, SynodError } from './errors.js';
import type { HelloRefusal, HelloRefusalCode, TransportHandler } from './transport.js';

const refusalCodes: Readonly<Record<HelloRefusalCode, true>> = {
  VERSION_MISMATCH: true,
  WRONG_CLUSTER: true,
  UNKNOWN_NODE: true,
  WRONG_NODE: true,
  WRONG_CERTIFICATE: true,
  UNAUTHENTICATED: true,
  INCARNATION_LOST: true,
  IDENTITY_MISMATCH: true,
  MALFORMED: true,
};

/**
 * Checks a handler and wraps it for the transport.
 *
 * @param handler - Handler provided by the user.
 * @param guard - Reports failures.
 * @returns A handler whose functions never throw. Only `admit` can reject. It rejects with the code `ADMISSION_FAILED`
 *   if the user's function fails or returns neither `undefined` nor a refusal. The peer must then not be admitted.
 * @throws {@link InvalidArgumentError} when a function is missing.
 */
export function guardHandler(handler: TransportHandler, guard: CallbackGuard): TransportHandler {
  const guarded: TransportHandler = {
    async admit(hello) {
      try {
        return parseRefusal(await handler.admit(hello));
      } catch (error) {
        guard.report('admit', error);
        const message = `the handler's admit() failed: ${describeThrown(error)}`;
        throw new SynodError({ code: 'ADMISSION_FAILED', message, retryable: true, cause: error });
      }
    },
    onPeerUp: (peer) => void guard.run('onPeerUp', () => handler.onPeerUp(peer)),
    onPeerDown: (peer, reason) => void guard.run('onPeerDown', () => handler.onPeerDown(peer, reason)),
    onRefused: (peer, refusal) => void guard.run('onRefused', () => handler.onRefused(peer, refusal)),
    onPayload: (from, group, payload) =>
      void guard.run('onPayload', () => handler.onPayload(from, group, payload)),
  };
  parseFunctions(handler, 'handler', Object.keys(guarded));
  return guarded;
}

/**
 * Checks the result of `admit`.
 *
 * @param answer - Anything.
 * @throws {@link InvalidArgumentError} when it is neither `undefined` nor a refusal.
 */
function parseRefusal(answer: unknown): HelloRefusal | undefined {
  if (answer === undefined || isRefusal(answer)) return answer;
  throw new InvalidArgumentError(
    `admit() returned ${describeValue(answer)}: it must return undefined to accept the peer, or { code, reason } with a code of HelloRefusalCode`,
  );
}

function isRefusal(value: unknown): value is HelloRefusal {
  return (
    typeof value === 'object' &&
    value !== null &&
    'code' in value &&
    typeof value.code === 'string' &&
    Object.hasOwn(refusalCodes, value.code) &&
    'reason' in value &&
    typeof value.reason === 'string'
  );
}
