/** The result of picking a server for an attempt. */
import type { Pick } from '../../pick.js';
import type { Refusal } from '../../request-queue.js';
import { NoServerError, type ServerEndpoint } from '../servers/server.js';

/** The server that was picked for an attempt, and what the pick was based on. */
export interface Choice {
  readonly pick: Pick<ServerEndpoint>;
  readonly key: string | undefined;
  /** Ids of the servers that the request has tried, including this one. */
  readonly tried: string[];
  /** Whether the request gets another attempt if its connection is stale. The retry loop sets it. */
  excusesStale: boolean;
}

/** Converts the result of a pick, and adds its server to `tried`. */
export function choiceOf(
  result: Pick<ServerEndpoint> | Refusal,
  key: string | undefined,
  tried: string[],
): Choice | NoServerError {
  if (typeof result === 'string') return new NoServerError(result);
  tried.push(result.endpoint.id);
  return { pick: result, key, tried, excusesStale: false };
}
