/** Checks that transports share. They cover the arguments of `send` and the results of the user's handler. */

import { parseBytes, parseFunctions } from '../checks/arguments.js';
import type { CallbackGuard } from '../checks/callback-guard.js';
import { describeThrown, describeValue, hideCredentials } from '../describe-value.js';
import { InvalidArgumentError, SynodError } from '../errors.js';
import { type NodeId, parseNodeId } from '../ids.js';
import type { Optional } from '../options.js';
import type { HelloRefusal, HelloRefusalCode, Lane, Peers, TransportHandler } from './transport.js';

/** All reasons to refuse a hello, the first message that a peer sends on a connection. */
export const helloRefusalCodes: readonly HelloRefusalCode[] = [
  'VERSION_MISMATCH',
  'WRONG_CLUSTER',
  'WRONG_EPOCH',
  'WRONG_ADDRESS',
  'UNKNOWN_NODE',
  'WRONG_NODE',
  'WRONG_CERTIFICATE',
  'UNAUTHENTICATED',
  'INCARNATION_LOST',
  'IDENTITY_MISMATCH',
  'MALFORMED',
];

/** All lanes (priority classes of payloads), from the highest priority to the lowest. */
export const lanes: readonly Lane[] = ['protocol', 'log', 'request', 'snapshot'];

/**
 * Checks that `peers` is a record whose keys are node ids. Each transport checks the addresses itself.
 *
 * @throws InvalidArgumentError when it is anything else, such as an array or a `Map`.
 */
export function checkPeers(peers: Peers): void {
  if (Object.prototype.toString.call(peers) !== '[object Object]')
    throw new InvalidArgumentError(
      `peers is ${describeValue(hideCredentials(peers))}: it must be an object with a property for each node, such as { n1: 'ws://127.0.0.1:7001' }`,
    );
  for (const id of Object.keys(peers)) parseNodeId(hideCredentials(id), 'an id in peers');
}

/**
 * Checks the arguments of `Transport.send`.
 *
 * @param payloadBytesMax - Maximum length in bytes that the transport accepts.
 * @throws InvalidArgumentError when an argument is of the wrong type or out of range.
 * @throws SynodError with the code `TOO_LARGE` when the payload is too long.
 */
export function checkPayload(to: NodeId, payload: Uint8Array, lane: Lane, payloadBytesMax: number): void {
  if (typeof to !== 'string') parseNodeId(to, 'the peer');
  if (!(payload instanceof Uint8Array) || payload.length === 0) parseBytes(payload, 'payload');
  checkLane(lane);
  if (payload.length > payloadBytesMax)
    throw new SynodError({
      code: 'TOO_LARGE',
      message: `payload has ${payload.length} bytes: this transport accepts at most ${payloadBytesMax}`,
    });
}

/**
 * Checks a lane.
 *
 * @throws InvalidArgumentError when it is not a {@link Lane}.
 */
export function checkLane(lane: Lane): void {
  if (lanes.includes(lane)) return;
  throw new InvalidArgumentError(
    `lane is ${describeValue(lane)}: it must be "protocol", "log", "request" or "snapshot"`,
  );
}

/**
 * Checks a handler and wraps it, so that its invalid results and exceptions never reach the transport's code.
 *
 * @param guard - Reports failures.
 * @param required - The functions that the handler must have. Others default to doing nothing.
 * @returns A handler whose functions never throw. Only `admit`, which decides whether to accept a peer, can reject
 * (code `ADMISSION_FAILED`). It does so if the user's `admit` fails or returns an invalid result. The peer must then
 * not be admitted.
 * @throws {@link InvalidArgumentError} when a function is missing.
 */
export function guardHandler(
  handler: Optional<TransportHandler>,
  guard: CallbackGuard,
  required: readonly string[] = ['admit', 'onPeerUp', 'onPeerDown', 'onRefused', 'onPayload'],
): TransportHandler {
  parseFunctions(handler, 'handler', required);
  return {
    async admit(hello) {
      try {
        return parseRefusal(await handler.admit?.(hello));
      } catch (error) {
        guard.report('admit', error);
        const message = `the handler's admit() failed: ${describeThrown(error)}`;
        throw new SynodError({ code: 'ADMISSION_FAILED', message, retryable: true, cause: error });
      }
    },
    onPeerUp: (peer) => void guard.run('onPeerUp', () => handler.onPeerUp?.(peer)),
    onPeerDown: (peer, reason, code) =>
      void guard.run('onPeerDown', () => handler.onPeerDown?.(peer, reason, code)),
    onRefused: (peer, refusal) => void guard.run('onRefused', () => handler.onRefused?.(peer, refusal)),
    onPayload: (from, payload) => void guard.run('onPayload', () => handler.onPayload?.(from, payload)),
    helloDetails: () => guard.run('helloDetails', () => handler.helloDetails?.()),
  };
}

/** Checks that the result of `admit` is `undefined` or a refusal. */
function parseRefusal(answer: HelloRefusal | undefined): HelloRefusal | undefined {
  if (answer === undefined) return undefined;
  if (helloRefusalCodes.includes(answer?.code) && typeof answer.reason === 'string') return answer;
  throw new InvalidArgumentError(
    `admit() returned ${describeValue(answer)}: it must return undefined to accept the peer, or { code, reason } with a code of HelloRefusalCode`,
  );
}
