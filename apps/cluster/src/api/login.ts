/** The login of a command as a user of etcd's authentication. */
import { fieldOf, parseJson, RestError, readErrorDocument } from '@synod/etcd-server/internal/http';
import { type NodeClient, type NodeResponse, NodeUnreachableError } from './node-client.js';

/**
 * Exchanges a password for a token, which needs a leader. A login changes no data, so all its errors have the effect
 * `none`. The caller may therefore try another server, even for a write.
 *
 * @param user - `name:password`.
 * @param timeoutMs - Time that the server may take. The client waits a second longer, to learn the server's reason.
 * @throws {@link NodeUnreachableError} when there is no response.
 * @throws {@link RestError} `UNAUTHORIZED` for a wrong name or password, or why the server cannot check them.
 */
export async function logIn(client: NodeClient, user: string, timeoutMs: number): Promise<string> {
  const [name, ...password] = user.split(':');
  const request = {
    method: 'POST',
    target: '/v3/auth/authenticate',
    // A node reads the first header, and a gateway the second.
    headers: { 'grpc-timeout': `${timeoutMs}m`, 'synod-timeout-ms': String(timeoutMs) },
    body: Buffer.from(JSON.stringify({ name, password: password.join(':') })),
    timeoutMs: timeoutMs + 1_000,
  };
  const response = await client.send(request).catch((error: unknown) => {
    if (!(error instanceof NodeUnreachableError)) throw error;
    throw new NodeUnreachableError(client.url, false, `the login failed (${error.reason})`, error.cause);
  });
  const token = fieldOf(parseJson(response.body.toString('utf8')), 'token');
  if (typeof token === 'string') return token;
  const { code, message, retryable } = readRefusal(response);
  throw new RestError({ code, message: `cannot log in at ${client.url}: ${message}`, retryable });
}

/** Reads the error in a response, which has the format of either the REST interface or etcd's JSON API. */
function readRefusal({ status, body }: NodeResponse): Pick<RestError, 'code' | 'message' | 'retryable'> {
  const text = body.toString('utf8');
  const error = readErrorDocument(status, text);
  // A gateway treats a login as a write, and would report that the command may have changed a key.
  if (error?.code === 'OUTCOME_UNKNOWN')
    return { code: 'NODE_UNREACHABLE', message: 'the gateway got no response from a node', retryable: true };
  if (error !== undefined) return error;
  const message = String(fieldOf(parseJson(text), 'message') ?? `the response has status ${status}`);
  if (message.includes('authentication failed')) return { code: 'UNAUTHORIZED', message, retryable: false };
  // As in etcd, a node waits for a leader, and then reports only a timeout.
  if (/(no leader|request timed out)$/.test(message))
    return { code: 'NO_LEADER', message: `no leader has answered in time (${message})`, retryable: true };
  return { code: 'NOT_READY', message, retryable: true };
}
